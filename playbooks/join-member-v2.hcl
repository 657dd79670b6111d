playbook "join-member-v2" {
  language    = 1
  version     = "1.0.0"
  description = "Add one host to a healthy cluster over the v2 API. force-new-cluster-v2 calls this playbook for each host that rejoins."
}

variable "new" {
  type        = host
  description = "The host to add as a member. It must be in the inventory and have etcd installed."
}

include "endpoints" {}
include "join/old-data" {}

variable "enable_v2" {
  default     = true
  description = "Make the new member serve the v2 API (--enable-v2), which etcd 3.4 and 3.5 do not do by default. With false, the unit must already set it."
}

include "health-timeout" {}

locals {
  target    = var.new
  peers     = flatten(task.before.members[*].peer_urls)
  endpoints = coalesce(var.endpoints, cluster.endpoints)
}

phase "survey" {
  on = var.new

  task "etcd2_members" "before" { endpoints = local.endpoints }

  # A member that has just joined may not have published its name and client URLs yet.
  task "etcd2_health" "before_health" {
    endpoints = local.endpoints
    timeout   = var.health_timeout

    retry { until = self.ok }
  }

  task "assert" "all_healthy" {
    locked        = true
    condition     = task.before_health.ok
    error_message = "Not healthy: ${join("; ", task.before_health.problems)}. Members can only be added to a healthy cluster (Q9)."
  }

  task "assert" "not_a_member" {
    condition     = etcd::member_for(task.before.members, var.new) == null
    error_message = "${var.new.name} is already a member (it has the same peer URL)."
  }

  task "etcd2_data" "old_data" {}

  task "assert" "no_old_data" {
    condition     = !task.old_data.exists || var.set_old_data_aside
    error_message = "${var.new.name} has data of an earlier member in ${cluster.on[var.new.name].data_dir}. To move it aside, use --var set_old_data_aside=true."
  }

  include "prepare/none" {}
  include "join/certificates" {}

  # A reboot of the host must not start etcd with its old configuration.
  task "systemd_unit" "stop" { state = "masked" }

  task "move" "set_aside" {
    when       = var.set_old_data_aside
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.before-${run.id}"
    missing_ok = true
  }
}

# There is no rescue here. The v2 API has no learners, so the new member can vote at once. In a cluster that had a
# single member, nothing can be written until the new one runs, not even its own removal. Correct the cause of
# the failure, then resume the run.
phase "join" {
  on = var.new

  # Creates the data directory, or sets its owner and mode.
  include "join/data-dir" {}

  # For a site that enables the v2 API with a drop-in of its own: override content.
  task "systemd_dropin" "v2" {
    when    = var.enable_v2
    name    = "21-etcdplay-v2.conf"
    state   = "present"
    content = null
  }

  task "etcd2_member_add" "add" {
    endpoints      = local.endpoints
    name           = var.new.member.name
    peer_urls      = var.new.member.peer_urls
    allow_downtime = true
  }

  # Only what belongs to the membership is changed, each setting in the file where the host has it. A new host gets
  # the other settings from a member.
  task "etcd_configure" "configure" {
    member                = var.new.member
    initial_cluster       = task.add.initial_cluster
    initial_cluster_state = task.add.initial_cluster_state
    like                  = [for h in cluster.members : h.name if h.name != var.new.name]
    settings              = var.enable_v2 ? { "enable-v2" = "true" } : null
  }

  # Writes the site's own drop-in or environment file if it has one.
  include "join/own-file" {}

  # Only now, with the old data moved aside and the new configuration written, may etcd start on this host again.
  task "systemd_unit" "release" { state = "unmasked" }

  # Otherwise a flag that this version of etcd does not support would show up only as a failed start.
  task "etcd_flags" "flags" {}

  task "systemd_unit" "start" {
    state   = "started"
    timeout = var.health_timeout
  }

  task "etcd2_health" "joined" {
    endpoints = concat(local.endpoints, var.new.member.client_urls)
    wait_for  = "healthy"
    timeout   = var.health_timeout
  }
}

include "join/outputs" {}
