# If the rescue has kept the data of an earlier attempt, the members continue with that data and their membership.
task "etcd_attempt" "earlier_attempt" { token = local.token }

locals { continues = anytrue([for r in task.earlier_attempt : r.own]) }

# If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
# parent of the data directory that way.
task "directory" "own_above_data" {
  when  = task.above_data[target.name].of_package
  path  = dirname(cluster.data_dir)
  mode  = "0755"
  owner = "root"
  group = "root"
}

# Creates the data directory. A missing parent is created with mode 0755.
include "join/data-dir" {}
