# With var.quarantine, the members first serve on a port that no client uses.
variable "quarantine_port" {
  default     = 23790
  description = "The port to use during quarantine. No client may use it."
}

locals {
  quarantine = { for h in cluster.members : h.name => {
    client = url_with_port(h.member.client_urls[0], var.quarantine_port)
    listen = url_with_port(h.member.listen_client_urls[0], var.quarantine_port)
  } }
  members = { for h in cluster.members : h.name => !var.quarantine ? h.member : merge(h.member, {
    client_urls        = [local.quarantine[h.name].client]
    listen_client_urls = [local.quarantine[h.name].listen]
  }) }
  endpoints = flatten([for h in local.restored : local.members[h.name].client_urls])
}

phase "open" {
  description = "End the quarantine, one member at a time."
  when        = var.quarantine
  on_all      = local.hosts

  task "etcd_configure" "reconfigure" {
    member                = target.member
    initial_cluster       = etcd::initial_cluster(local.hosts)
    initial_cluster_state = "existing"
    token                 = local.token
    settings = (
      task.settings[target.name].listen_client_urls == ""
      ? null
      : { "listen-client-urls" = task.settings[target.name].listen_client_urls }
    )
  }

  task "systemd_dropin" "open" {
    when    = cluster.layout != "debian"
    name    = cluster.dropin
    state   = "present"
    content = null
  }

  task "file" "open_variables" {
    when    = cluster.layout == "debian"
    path    = cluster.env_file
    content = null
  }

  # Until it is restarted, a member listens on its quarantine port only. The check of the quorum cannot see all
  # members, so allow_downtime is needed.
  task "systemd_unit" "reopen" {
    on_each        = local.hosts
    state          = "restarted"
    allow_downtime = true
    timeout        = var.form_timeout
  }
}
