playbook "prepare-host" {
  language    = 1
  version     = "1.0.0"
  description = "Give hosts what they lack to run a member: the user, the binary, a unit that cannot start yet, and certificates. The inventory's install and certificates blocks allow that. It writes no settings, and creates no data directory. The playbooks that create members call it."
}

headline { text = "install what ${join(", ", var.hosts[*].name)} would need to run etcd" }

variable "hosts" {
  type        = list(host)
  description = "The hosts to prepare."

  needs_elements = true
}

variable "like" {
  type        = list(string)
  default     = null
  description = "Names of the hosts that show how etcd is installed. Default: the inventory's members."
}

variable "version" {
  default     = ""
  description = "The version of etcd to install. Default: that on the hosts of like, else that of the install block."
}

include "certificates/first-options" {}

locals {
  certified = [for h in var.hosts : h if contains(task.missing.certificates, h.name)]
  changed   = [for h in var.hosts : h if contains(concat(task.missing.install, task.missing.certificates), h.name)]
}

phase "survey" {
  description = "Find out what the hosts lack."

  task "etcd_needs" "missing" {
    hosts   = var.hosts
    like    = coalesce(var.like, cluster.members[*].name)
    running = [var.version]
  }

  task "assert" "may_install" {
    condition     = task.missing.refusal == ""
    error_message = task.missing.refusal
  }
}

phase "trust" {
  description = "Find out which CAs the members trust."
  when        = length(local.certified) > 0

  include "certificates/first-checks" {}
}

phase "install" {
  description = "Mask the unit, then install the user, the binary and the unit."
  on_all      = local.changed

  task "etcd_install" "etcd" {
    version   = task.missing.version
    binary    = task.missing.binary
    only_mask = !contains(task.missing.install, target.name)
  }
}

phase "certificates" {
  description = "Create a key on each host, and sign its certificate on this machine."
  when        = length(local.certified) > 0
  on_each     = local.certified

  include "certificates/first-install" {}
}

# The calling playbook could not make these checks on a bare host.
phase "prove" {
  description = "Check that the hosts can run a member."
  on_all      = local.changed

  task "etcd_settings" "settings" {
    moves_log = true

    postcondition {
      condition     = length(self.problems) == 0
      error_message = "On ${target.name}, ${join("; ", self.problems)}. Correct this, or the inventory."
    }
  }

  task "etcd_certificates" "checked" {
    on_all = local.certified
    member = target.member

    # With on_hosts, the result that the hosts had no certificate is cached for a second.
    retry { until = self.ok }

    postcondition {
      condition     = self.ok
      error_message = "The new certificates of ${target.name} cannot be used: ${join("; ", self.problems)}."
    }
  }
}
