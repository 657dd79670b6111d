playbook "downgrade" {
  language    = 1
  version     = "1.0.0"
  description = "Take the cluster back to the minor release of etcd before the present one, with etcd's own procedure and without losing data. Possible from 3.6 on."
}

headline {
  text          = "etcd ${join(" and ", plan.versions)} → ${local.to}, one member at a time"
  way_back      = "upgrade again"
  nothing_to_do = "all members run etcd ${local.to} already"
}

variable "to" {
  type        = string
  description = "The version, such as 3.5.35 for a cluster that runs 3.6."

  validation {
    condition     = can(version_minor(var.to)) && length(split(".", var.to)) >= 3
    error_message = "${var.to} is no full version. Write it like 3.5.35."
  }
}

include "upgrade/source" {}
include "restart/options" {}

locals {
  to    = trimprefix(var.to, "v")
  minor = version_minor(local.to)
  done  = alltrue([for m in task.before_health.members : m.version == local.to])
  hosts = [for name, h in host : h if name != "localhost" && etcd::member_for(task.after.members, h) != null]
}

phase "survey" {
  description = "Check that every member is healthy and has the same data."

  include "upgrade/same-data" {}
}

phase "save" {
  description = "Take a snapshot, and try it."
  when        = !local.done && var.snapshot

  include "upgrade/snapshot" {}
}

phase "downgrade" {
  description = "Let the cluster work as the older release, and then change one member at a time."
  when        = !local.done

  # Until every member has changed its data, the old program refuses them.
  task "etcd_downgrade" "enable" {
    to      = local.minor
    timeout = var.health_timeout
  }

  task "playbook" "members" {
    source = "upgrade-release.hcl"
    with = {
      to             = local.to
      source         = var.source
      sha256         = var.sha256
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  # Members that still run the newer release can then go on with it. Those that have changed keep the older one, and the
  # cluster works as that.
  rescue {
    task "etcd_downgrade" "cancel" { timeout = var.health_timeout }
  }
}

phase "prove" {
  description = "Wait until etcd has ended the downgrade. Until then, it takes no new member and no upgrade."
  when        = !local.done || task.enable.status != "skipped" # a resumed run may find all members changed

  task "etcd_members" "after" {}

  task "etcd_upgrade_check" "ended" {
    on_all  = local.hosts
    path    = [local.to]
    member  = etcd::member_for(task.after.members, target).id
    members = task.after.members
    timeout = var.health_timeout

    retry {
      attempts = 1000
      interval = "500ms"
      until    = self.downgrade == ""
    }

    postcondition {
      condition     = self.downgrade == ""
      error_message = "All members run etcd ${local.to}, but etcd has not ended the downgrade. Look into the journal of the leader."
    }
  }
}
