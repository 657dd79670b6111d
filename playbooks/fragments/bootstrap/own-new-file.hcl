# For a site that writes the whole file on each host: override content of one of these.
task "systemd_dropin" "begin_new" {
  when    = cluster.layout != "debian" && !local.continues
  name    = cluster.dropin
  state   = "present"
  content = null
}

task "file" "begin_new_variables" {
  when    = cluster.layout == "debian" && !local.continues
  path    = cluster.env_file
  content = null
}

locals {
  has_own_new_file = { for name in local.names : name => (
    task.begin_new[name].kept == false || task.begin_new_variables[name].kept == false
  ) }
}

# The site's file or an earlier attempt has set the membership, so only the settings of the inventory are added.
task "etcd_configure" "begin_new_settings" {
  when     = (local.has_own_new_file[target.name] || local.continues) && length(cluster.settings[target.name]) > 0
  settings = { for flag, value in cluster.settings[target.name] : flag => value if flag != "initial-cluster-state" }
}
