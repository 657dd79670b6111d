# For sites that write the whole configuration of a member: with null, the file stays as it is.
task "systemd_dropin" "config" {
  on_each  = local.restored
  parallel = length(local.restored)
  when     = cluster.layout != "debian"
  name     = cluster.dropin
  state    = "present"
  content  = null
}

task "file" "variables" {
  on_each  = local.restored
  parallel = length(local.restored)
  when     = cluster.layout == "debian"
  path     = cluster.env_file
  content  = null
}

task "etcd_flags" "flags" {
  on_each  = local.restored
  parallel = length(local.restored)
}

task "systemd_unit" "release_restored" {
  on_each  = local.restored
  parallel = length(local.restored)
  state    = "unmasked"
}
