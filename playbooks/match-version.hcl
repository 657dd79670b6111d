playbook "match-version" {
  language    = 1
  version     = "1.0.0"
  description = "Install the version of etcd that the members run on other hosts, so that these can join: a spare after an upgrade, or the host of a failed member. Nothing is started or stopped."
}

headline {
  text          = "install etcd ${local.to} on ${join(", ", var.hosts[*].name)}"
  nothing_to_do = "the hosts have etcd ${local.to} already"
}

variable "hosts" {
  type        = list(host)
  description = "The hosts that have another version. etcd must not be running on them."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host."
  }
}

include "upgrade/source" {}

locals {
  versions = compact(task.health.members[*].version)
  lowest   = [for v in local.versions : v if !anytrue([for other in local.versions : version_matches(other, "< ${v}")])]
  to       = local.lowest[0]
}

phase "survey" {
  description = "Find out which version the members run, and check that no etcd runs on the hosts."

  task "etcd_health" "health" {
    require = "none"

    postcondition {
      condition     = self.quorum
      error_message = "The cluster has no quorum, so its version is not certain. Install etcd by hand, in the version that `etcdplay check` names."
    }
  }

  task "etcd_service" "found" {
    on_all = var.hosts

    postcondition {
      condition = !self.runs && !self.serves
      error_message = (
        self.listed
        ? "A member runs on ${target.name}, so only upgrade and downgrade may change its version. Leave that host out."
        : "An etcd that is not a member runs on ${target.name}, and may not start again with another version. If nothing needs it, stop it with `etcdplay run stop-stray --var hosts=${target.name}`."
      )
    }
  }
}

phase "install" {
  description = "Change the settings and the binary. A host that does not get the binary gets its old settings back."
  on_each     = var.hosts

  task "etcd_configure" "configure" {
    version = local.to
    keep    = true
  }

  task "etcd_program" "program" {
    version = local.to
    source  = var.source
    sha256  = var.sha256
  }

  task "etcd_configure_done" "configured" { when = task.configure[target.name].changed }
  task "etcd_program_done" "done" { when = task.program[target.name].changed }

  rescue {
    task "etcd_configure_undo" "old_settings" { when = task.program[target.name].status != "ok" }
    task "etcd_configure_done" "new_settings" { when = task.program[target.name].status == "ok" }
    task "etcd_program_done" "new_program" {}
  }
}
