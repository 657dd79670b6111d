# If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
# parent of the data directory that way.
task "directory" "own_above_data" {
  when  = task.above_data.of_package == true # null if that task was skipped
  path  = local.above
  mode  = "0755"
  owner = "root"
  group = "root"
}
