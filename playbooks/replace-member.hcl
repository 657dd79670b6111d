# Replaces a failed member. The numbers are those of the CoreOS guide.
#   2. Stop its etcd first, so that no client is served by a member that has left.
#   1. Remove the member, and set its data aside.
#   3. Add a new member.
#   4. Write the response into the drop-in, and start etcd.
#   5. Check the health of the cluster.
# A healthy member that is replaced on another host is normally removed only after step 4.
playbook "replace-member" {
  language    = 1
  version     = "1.0.0"
  description = "Replace a failed member while the cluster still has a quorum."
}

variable "failed" {
  type        = host
  description = "The host whose member failed. Unless a replacement is given, the new member runs on the same host."

  validation {
    condition     = contains(cluster.members[*].name, var.failed.name)
    error_message = "${var.failed.name} is not a member of cluster ${cluster.name} in the inventory: ${join(", ", cluster.members[*].name)}. If it is a member of the running cluster, add it to the inventory."
  }
}

variable "replacement" {
  type        = host
  default     = null
  description = "Another host for the new member, if the failed machine is lost. The failed host is then never contacted."

  validation {
    condition     = var.replacement == null || !contains(cluster.members[*].name, coalesce(var.replacement, var.failed).name)
    error_message = "The replacement is already a member. Use a spare host, or omit replacement to use the failed host again."
  }
}

variable "even_if_healthy" {
  default     = false
  description = "Replace the member even if it is healthy."
}

variable "add_first" {
  type        = bool
  default     = null
  description = "If all members are healthy and the replacement is another host, remove the old member only when the new one votes. Default: true."
}

variable "as_learner" {
  default     = true
  description = "Add the new member as a learner, and promote it to a voter once it has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

variable "set_old_data_aside" {
  default     = false
  description = "Move existing etcd data on a new host aside. Otherwise existing data is an error. The data of a replaced member is always moved aside."
}

# var.health_timeout: how long a member may take to catch up, and the cluster to become healthy.
include "health-timeout" {}

# For extensions.
locals {
  target    = coalesce(var.replacement, var.failed)
  others    = [for h in cluster.members : h if h.name != var.failed.name]
  endpoints = flatten(local.others[*].member.client_urls)
  old       = etcd::member_for(task.before.members, var.failed)
  added     = merge(task.add, { member = local.target.member, token = cluster.token })
}

locals {
  reused        = local.target.name == var.failed.name
  new_endpoints = concat(local.endpoints, local.target.member.client_urls)
}

# Chooses the order: a healthy member that is replaced on another host stays until the new member votes.
#   local.can_add_first  whether the cluster and var.add_first allow that order
#   local.adds_first     whether this run has chosen that order; a resumed run keeps the choice
#   local.place          the host of the new member, in words
#   local.order          the order and its reason, in words
include "replace-member/order" {}

headline {
  text     = "replace ${var.failed.name} by a new member on ${local.place}${local.order}"
  way_back = "none: a removed member cannot return. Its old data is not deleted"
}

phase "survey" {
  description = "Check the cluster, and whether it keeps its quorum without the member."
  on          = local.target

  task "etcd_members" "before" { endpoints = local.endpoints }
  task "etcd_health" "before_health" { endpoints = local.endpoints }

  # Refuses if the member is healthy, if the quorum needs it, or if the host cannot run the new member.
  #   task.settings      the settings of etcd on the host of the new member
  #   var.prepare_hosts  whether the next step may install what that host lacks
  include "replace-member/checks" {}

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}
}

phase "remove" {
  description = "Stop the old member, remove it from the cluster, and keep its data. A healthy one may stay until the new one votes."
  on          = local.target

  # The new member copies the leader's data. The old member's data may be damaged, so it must not be the leader.
  task "etcd_move_leader" "step_down" {
    when      = local.can_add_first
    endpoints = local.endpoints
    from      = local.old.id
  }

  # Gives the parent of the data directory to root, with mode 0755, if the user etcd owns it.
  include "join/own-parent" {}

  # 2. systemctl stop. Masked, so that a reboot does not start it with the old settings.
  task "systemd_unit" "stop" {
    when  = local.reused || task.settings.program != ""
    state = "masked"
  }

  # 1. etcdctl member remove
  task "etcd_member_remove" "old" {
    when            = !local.adds_first
    endpoints       = local.endpoints
    id              = local.old.id
    even_if_healthy = var.even_if_healthy
  }

  task "move" "old_data" {
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.replaced-${run.id}"
    missing_ok = true
  }

  task "move" "old_log" {
    when       = task.settings.wal_dir != ""
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.replaced-${run.id}"
    missing_ok = true
  }
}

phase "join" {
  description = "Add the new member, configure it from the response, start it, and promote it to a voter."
  on          = local.target

  # Creates the data directory, or sets its owner and mode.
  include "join/data-dir" {}

  # 3. etcdctl member add
  task "etcd_member_add" "add" {
    endpoints = local.endpoints
    name      = local.target.member.name
    peer_urls = local.target.member.peer_urls
    learner   = var.as_learner
  }

  # 4. The response goes into the settings of the host. A host without settings gets the drop-in from the template.
  task "etcd_configure" "configure" {
    member                = local.target.member
    initial_cluster       = task.add.initial_cluster
    initial_cluster_state = task.add.initial_cluster_state
    dropin                = templatefile("templates/etcd-member.conf.tmpl", local.added)
    like                  = length(local.others) > 0 || local.reused ? local.others[*].name : [var.failed.name]
    settings              = task.settings.log_linked ? { "wal-dir" = task.settings.wal_dir } : null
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

  # If this phase fails: stops the new member, removes it from the cluster, and moves its data aside.
  include "join/rescue" {}
}

# If the new member has joined first: removes the old member now. Its etcd then exits, and its host is not changed.
phase "leave" {
  description = "Remove the old member, now that the new one votes."
  when        = local.adds_first

  task "playbook" "old_last" {
    source = "leave-member.hcl"
    with = {
      id             = local.old.id
      endpoints      = local.new_endpoints
      health_timeout = var.health_timeout
      keep_tolerance = etcd::tolerance(task.before.count)
    }
  }
}

phase "prove" {
  description = "Check that the new member serves with the data of the others, and that nothing is worse than before."

  # 5. etcdctl cluster-health
  task "etcd_health" "proof" {
    endpoints = local.new_endpoints
    wait_for  = "serving"
    members   = [task.add.id]
    as_before = task.before_health.members
    hash      = true
    timeout   = var.health_timeout
  }
}

# Outputs the IDs of both members, the path of the old data, and the members for the inventory.
include "replace-member/outputs" {}
