# For a site that writes the whole file on each host: override content of one of these.
task "systemd_dropin" "existing" {
  when    = cluster.layout != "debian"
  name    = cluster.dropin
  state   = "present"
  content = null
}

task "file" "existing_variables" {
  when    = cluster.layout == "debian"
  path    = cluster.env_file
  content = null
}

locals {
  has_own_existing_file = { for name in local.names : name => (
    task.existing[name].kept == false || task.existing_variables[name].kept == false
  ) }
}

# The site's file has the membership, so only the settings of the inventory are added.
task "etcd_configure" "existing_settings" {
  when     = local.has_own_existing_file[target.name] && length(cluster.settings[target.name]) > 0
  settings = cluster.settings[target.name]
}
