task "directory" "data_dir" {
  path     = cluster.data_dir
  mode     = "0700"
  owner    = cluster.user
  group    = cluster.group
  keep_acl = true
}
