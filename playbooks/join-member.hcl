# Adds one member. The numbers are those of the CoreOS guide.
#   1. Add the member.
#   2. Keep the response.
#   3. Write it into the drop-in, and start etcd.
#   4. Check the health of the cluster.
playbook "join-member" {
  language    = 1
  version     = "1.0.0"
  description = "Add one host to a healthy cluster. scale calls this playbook for each new host."
}

variable "new" {
  type        = host
  description = "The host to add as a member. It must be in the inventory."
}

include "join/options" {}
include "join-member/options" {}

locals {
  target    = var.new
  endpoints = coalesce(var.endpoints, cluster.endpoints)
}

# For extensions.
locals {
  # 2. What the template gets.
  added = merge(task.add, { member = local.member, token = coalesce(var.token, cluster.token) })
}

phase "survey" {
  description = "Check that the cluster can accept a new member, and that the host is ready."
  on          = var.new

  include "join/healthy" {}

  # Refuses if the host cannot run the member. Installs user, binary, unit and certificates on a host that lacks them,
  # if the inventory allows it.
  include "join-member/checks" {}

  # Before the first installation there may be no unit; etcd_configure then brings that of a member. Masked if old
  # data is set aside, so that nothing starts etcd with the old configuration once the data is gone.
  task "systemd_unit" "stop" {
    when  = task.settings.program != ""
    state = var.set_old_data_aside ? "masked" : "stopped"
  }

  # Gives the parent of the data directory to root, with mode 0755, if the user etcd owns it.
  include "join/own-parent" {}

  task "move" "set_aside" {
    when       = var.set_old_data_aside
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.before-${run.id}"
    missing_ok = true
  }

  # A WAL inside the data directory has been moved with it.
  task "move" "set_log_aside" {
    when       = var.set_old_data_aside && task.settings.wal_dir != ""
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.before-${run.id}"
    missing_ok = true
  }
}

phase "join" {
  description = "Add the member, configure it from the response, start it, and promote it to a voter."
  on          = var.new

  # Creates the data directory, or sets its owner and mode.
  include "join/data-dir" {}

  # 1. etcdctl member add
  task "etcd_member_add" "add" {
    endpoints = local.endpoints
    name      = var.new.member.name
    peer_urls = var.new.member.peer_urls
    learner   = var.as_learner
  }

  # 3. The response goes into the settings of the host. A host without settings gets the drop-in from the template.
  task "etcd_configure" "configure" {
    member                = local.member
    initial_cluster       = task.add.initial_cluster
    initial_cluster_state = task.add.initial_cluster_state
    token                 = coalesce(var.token, cluster.token)
    dropin                = templatefile("templates/etcd-member.conf.tmpl", local.added)
    like                  = [for name in coalesce(var.like, cluster.members[*].name) : name if name != var.new.name]
    settings              = local.further_settings
  }

  # Unmasks the unit, and writes the site's own drop-in or environment file if it has one.
  include "join/before-start" {}

  task "systemd_unit" "start" {
    state   = "started"
    timeout = var.health_timeout
  }

  # Enables the unit on a host that was reinstalled.
  include "join/at-boot" {}

  task "etcd_member_promote" "promote" {
    when      = var.as_learner
    endpoints = local.endpoints
    id        = task.add.id
    timeout   = var.health_timeout
  }

  # 4. etcdctl cluster-health
  task "etcd_health" "joined" {
    endpoints = concat(local.endpoints, local.member.client_urls)
    wait_for  = "healthy"
    timeout   = var.health_timeout
  }

  # If this phase fails: stops the new member, removes it from the cluster, and moves its data aside.
  include "join/rescue" {}
}

include "join/outputs" {}
