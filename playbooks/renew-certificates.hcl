playbook "renew-certificates" {
  language    = 1
  version     = "1.0.0"
  description = "Give the members new certificates, one at a time, from your files, a signing command, the CA key or kubeadm. A member is restarted only if it would not see them otherwise. It also works after all certificates have expired."
}

headline {
  text          = "renew the certificates on ${join(", ", plan.hosts)}, one host at a time"
  way_back      = "the old files stay beside the new ones, as FILE.before-RUN"
  nothing_to_do = "no certificate has to be renewed"
}

variable "ca_file" {
  type        = string
  default     = null
  description = "The certificate of the CA that signs, on this machine. The members must trust it already."
}

include "certificates/renewal" {}
include "restart/options" {}

variable "hosts" {
  type        = list(host)
  default     = null
  description = "The hosts that get new certificates. Default: all members."

  needs_elements = true
}

variable "own" {
  default     = true
  description = "Also renew the client certificate of this machine, in the files that the inventory's tls block names."
}

variable "if_expires_within" {
  type        = string
  default     = null
  description = "Keep the certificates that pass all checks and are valid for longer than this, such as 720h. Default: renew all."
}

locals {
  hosts   = distinct(var.hosts == null ? cluster.members : var.hosts)
  seen    = concat(local.hosts, [localhost])
  holders = var.own ? local.seen : local.hosts
  spares  = [for h in local.hosts : h.name if !contains(cluster.members[*].name, h.name)]

  problems = flatten([for name, f in task.present : [for p in f.problems : "On ${name}, ${p}."]])

  # Then the cluster may have no quorum, and members may be down.
  expired = anytrue([for f in task.present : f.expired])

  restarts = {
    for h in local.hosts : h.name => (
      task.present[h.name].stale || task.renewed[h.name].changed && (task.present[h.name].copied || var.restart)
    )
  }
  changing = [for h in local.hosts : h if task.renewed[h.name].changed || local.restarts[h.name]]

  # A member whose own certificates are valid is restarted only when the cluster can do without it.
  postponed = [for h in local.hosts : h if local.expired && local.restarts[h.name] && !task.present[h.name].expired]

  expiries = sort([for s in task.renewed : s.expires if s.expires != ""])
  silent   = local.expired ? [] : distinct(flatten([for b in task.before : b.unreached]))
  left     = flatten([for s in task.renewed : s.left])
}

phase "survey" {
  description = "Read the certificates of the hosts, and the certificates that the members present."

  task "certificate_files" "present" {
    on_all = local.seen
    side   = var.side
  }

  task "assert" "are_replaceable" {
    locked        = true
    condition     = length(local.problems) == 0
    error_message = "Nothing was changed. ${join(" ", local.problems)}"
  }

  task "assert" "have_members" {
    condition     = length(local.spares) == 0
    error_message = "The inventory has no member on ${join(", ", local.spares)}. For a spare host, pass the same source to `etcdplay run first-certificates --var hosts=${join(",", local.spares)}`."
  }

  task "assert" "has_tls" {
    condition     = anytrue([for h in local.hosts : length(task.present[h.name].wanted) > 0])
    error_message = "No member has https with certificate files${var.side == "both" ? "" : " for ${var.side}"}."
  }

  task "certificate_handshakes" "before" {
    on_all = local.hosts
    when   = !local.expired
  }
}

phase "stage" {
  description = "Put the new files beside the old ones on all hosts, and test them. Nothing uses them yet."

  task "certificate_stage" "renewed" {
    on_each       = local.holders
    wanted        = task.present[target.name].wanted
    trusted_by    = flatten([for f in task.present : f.trusted_by])
    certificates  = var.certificates
    sign_command  = var.sign_command
    ca_file       = var.ca_file
    ca_key_file   = var.ca_key_file
    valid_for     = var.valid_for
    keep_for      = var.if_expires_within
    allow_changes = var.allow_changes
    owner         = target.name == "localhost" ? null : cluster.user # of a file that is missing
    group         = target.name == "localhost" ? null : cluster.group
  }

  # The CAs that the members use may differ from their files. A clock may be some seconds behind.
  task "certificate_handshakes" "trial" {
    on_all = local.holders
    staged = task.renewed[target.name].files

    retry {
      attempts = 6
      interval = "2s"
      until    = self.ok
    }

    postcondition {
      condition     = self.ok
      error_message = "No certificate was installed: ${join("; ", self.problems)}."
    }
  }
}

phase "install" {
  description = "Activate the new files, on one host at a time."

  # First, since the members may not accept the old one any more.
  task "certificate_switch" "own" {
    on     = localhost
    when   = var.own
    wanted = task.present["localhost"].wanted
    files  = task.renewed["localhost"].files
  }

  task "playbook" "install" {
    for_each = local.changing
    source   = "certificates-member.hcl"
    with = {
      member         = each.value
      wanted         = task.present[each.value.name].wanted
      files          = task.renewed[each.value.name].files
      restart        = local.restarts[each.value.name] && !contains(local.postponed[*].name, each.value.name)
      may_be_down    = local.expired ? [] : task.before[each.value.name].unreached
      outage         = local.expired
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "revive" {
  description = "After an expiry, start the members that are down, and wait until all serve."
  when        = local.expired

  task "playbook" "start_down" {
    source = "start-member.hcl"
    with   = { hosts = local.hosts, health_timeout = var.health_timeout }
  }

  # Unlike with wait_for, a host need not be in the member list. Waiting is of no use while other voters are missing.
  task "etcd_health" "revived" {
    when    = task.start_down.waiting == null
    timeout = var.health_timeout

    retry {
      attempts = 1000
      interval = "500ms"
      until    = alltrue([for m in self.members : m.serves if contains(local.hosts[*].name, m.host)])
    }
  }

  task "playbook" "restart_rest" {
    when   = length(local.postponed) > 0
    source = "rolling-restart.hcl"
    with   = { members = local.postponed, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
  }

  task "certificate_handshakes" "final_proof" {
    on_all = local.hosts

    retry { until = self.ok }

    postcondition {
      condition     = self.ok
      error_message = "The new certificates are installed, but ${join("; ", self.problems)}."
    }
  }
}

output "expires" {
  value       = length(local.expiries) == 0 ? null : local.expiries[0]
  description = "When the first of the new certificates expires."
}

output "not_renewed" {
  value       = length(local.left) == 0 ? null : join(" ", local.left)
  description = "The client certificates that the source does not have; null if there are none."
}

output "not_proved" {
  value       = length(local.silent) == 0 ? null : "No answer from ${join(", ", local.silent)}, already before the run. See `etcdplay check`."
  description = "The URLs with which no handshake was made; null if there are none."
}

output "waiting" {
  value       = local.expired ? task.start_down.waiting : null
  description = "Which members have new certificates and do not serve yet, and why; null if there are none."
}

output "own_certificate" {
  value       = task.own.changed != true ? null : "The certificate of this machine is new. Timers have a copy of the old one until they are scheduled again."
  description = "What else has the old client certificate of this machine; null if that has not changed."
}
