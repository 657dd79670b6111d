# An extension may rely on these tasks to write their files, for example with another mode, or for a task after them.
locals { writes_whole_files = run.extended && cluster.layout != "other" }

# For a site that writes the whole file on each host: override content of one of these.
task "systemd_dropin" "begin_new" {
  when  = cluster.layout != "debian" && !local.continues
  name  = cluster.dropin
  state = "present"
  content = !local.writes_whole_files ? null : templatefile("templates/etcd-member-new.conf.tmpl", {
    name     = target.member.name
    member   = local.members[target.name]
    found_by = local.found_by
    token    = local.token
  })
}

task "file" "begin_new_variables" {
  when = cluster.layout == "debian" && !local.continues
  path = cluster.env_file
  content = !local.writes_whole_files ? null : templatefile("templates/etcd-new.default.tmpl", {
    name     = target.member.name
    member   = local.members[target.name]
    data_dir = cluster.data_dir
    found_by = local.found_by
    token    = local.token
  })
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
