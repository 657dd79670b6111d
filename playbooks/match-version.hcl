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
  description = "The hosts that have another version. None of them may run a member."
}

include "upgrade/source" {}

locals {
  versions = compact(task.health.members[*].version)
  lowest   = [for v in local.versions : v if !anytrue([for other in local.versions : version_matches(other, "< ${v}")])]
  to       = local.lowest[0]
}

phase "survey" {
  description = "Find out which version the members run."

  task "etcd_health" "health" {
    require = "quorum"

    postcondition {
      condition     = !anytrue([for m in self.members : contains(var.hosts[*].name, m.host) if m.version != ""])
      error_message = "A member runs on one of these hosts. Leave it out: only upgrade and downgrade change the version of a running member."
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
