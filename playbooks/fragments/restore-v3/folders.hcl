# Where the data is on each host.
locals {
  wal_dirs = { for name, s in task.settings : name => s.wal_dir == "" ? null : s.wal_dir }

  # A data directory that is a mount point cannot be renamed, and a symbolic link has to stay. There, the new data is
  # created in it, and the old data stays in it.
  inside          = { for name, d in task.data_root : name => d.mount || d.link }
  new_data_inside = "${cluster.data_dir}/member.restored-${run.id}"
  kept = join(" or ", distinct([
    for name, d in local.inside : "${cluster.on[name].data_dir}${d ? "/member" : ""}.before-${run.id}"
  ]))

  # A symbolic link to the WAL may be in the old data, so the setting gets the real path.
  linked_logs = { for name, s in task.settings : name => s.log_linked ? { "wal-dir" = s.wal_dir } : {} }
}

# If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
# parent of the data directory that way; a new host may not have it yet.
task "directory" "own_above_data" {
  on_all = local.reachable
  when   = !task.above_data[target.name].exists || task.above_data[target.name].of_package
  path   = local.above
  mode   = "0755"
  owner  = "root"
  group  = "root"
}

# After the loss of a disk, the link to the data directory may be all that is left.
task "directory" "linked_data" {
  when  = task.data_root[target.name].link && !task.data_root[target.name].exists
  path  = cluster.data_dir
  mode  = "0700"
  owner = cluster.user
  group = cluster.group
}
