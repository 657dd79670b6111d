locals { above = dirname(cluster.data_dir) }

task "stat" "above_data" {
  path   = local.above
  follow = true
}
