playbook "renew-certificates" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Give the members new certificates, one at a time, from your files, a signing command, the authority's key or kubeadm. A member is restarted only if it would not see them otherwise. It also works after all have expired."
}

headline {
  text          = "renew the certificates on ${join(", ", plan.hosts)}, one host at a time"
  way_back      = "the old files stay beside the new ones, as FILE.before-RUN"
  nothing_to_do = "no certificate has to be renewed"
}

variable "ca_file" {
  type        = string
  default     = null
  nullable    = true
  description = "The certificate of the authority that signs, on this machine. The members must trust it already."
}

variable "certificates" {
  type        = string
  default     = null
  nullable    = true
  description = "A folder on this machine with the new certificates: HOST/NAME, or NAME for all hosts, named as on the host. A key that the host has may be missing."
}

variable "sign_command" {
  type        = string
  default     = null
  nullable    = true
  description = "A command on this machine that signs. It gets the request on stdin, and names and uses in ETCDPLAY_CERT_*. It prints the certificate."
}

variable "ca_key_file" {
  type        = string
  default     = null
  nullable    = true
  description = "The key of the authority in ca_file, on this machine. etcdplay signs with it."
}

variable "valid_for" {
  type        = string
  default     = null
  nullable    = true
  description = "How long signed certificates are valid, such as 8760h. Default: as long as the old ones, and at least a year."
}

variable "allow_changes" {
  type        = bool
  default     = false
  description = "Accept certificates with another common name, or without names and uses of the old ones that the members do not need."
}

variable "side" {
  type        = string
  default     = "both"
  description = "Only the certificates for clients, or for peers, if these have different authorities."

  validation {
    condition     = contains(["both", "clients", "peers"], var.side)
    error_message = "side is both, clients or peers."
  }
}

variable "restart" {
  type        = bool
  default     = false
  description = "Restart each member that gets new certificates, also if its settings do not show that etcd reads a copy of them."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart members even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long members may take to be healthy after a start."
}

variable "hosts" {
  type        = list(host)
  default     = null
  nullable    = true
  description = "The hosts that get new certificates. Default: all members."
}

variable "own" {
  type        = bool
  default     = true
  description = "Also renew the client certificate of this machine, in the files that the inventory's tls block names."
}

variable "if_expires_within" {
  type        = string
  default     = null
  nullable    = true
  description = "Leave the certificates that are in order and valid for longer than this, such as 720h. Default: renew all."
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
}

phase "survey" {
  description = "Read the certificates of the hosts, and what the members show."

  task "certificate_files" "present" {
    on_each  = local.seen
    parallel = 10
    side     = var.side
  }

  task "assert" "are_replaceable" {
    locked        = true
    condition     = length(local.problems) == 0
    error_message = "Nothing was changed. ${join(" ", local.problems)}"
  }

  task "assert" "have_members" {
    condition = length(local.spares) == 0
    error_message = join(" ", [
      "The inventory has no member on ${join(", ", local.spares)}. For a spare host, give the same source to",
      "`etcdplay run first-certificates --var hosts=${join(",", local.spares)}`.",
    ])
  }

  task "assert" "has_tls" {
    condition     = anytrue([for h in local.hosts : length(task.present[h.name].wanted) > 0])
    error_message = "No member has https with certificate files${var.side == "both" ? "" : " for ${var.side}"}."
  }

  task "certificate_handshakes" "before" {
    on_each  = local.hosts
    parallel = 10
    when     = !local.expired
  }
}

phase "stage" {
  description = "Put the new files beside the old ones on all hosts, and try them. Nothing uses them yet."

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

    # For a file that is missing.
    owner = target.name == "localhost" ? null : cluster.user
    group = target.name == "localhost" ? null : cluster.group
  }

  # The members may run with other authorities than their files have. A clock may be some seconds behind.
  task "certificate_handshakes" "trial" {
    on_each  = local.holders
    parallel = 10
    staged   = task.renewed[target.name].files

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
  description = "Put the new files in use, on one host at a time."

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
    with = {
      hosts          = local.hosts
      health_timeout = var.health_timeout
    }
  }

  task "etcd_health" "revived" {
    timeout = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = alltrue([for m in self.members : m.serves if contains(local.hosts[*].name, m.host)])
    }
  }

  task "playbook" "restart_rest" {
    when   = length(local.postponed) > 0
    source = "rolling-restart.hcl"
    with = {
      members        = local.postponed
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  task "certificate_handshakes" "final_proof" {
    on_each  = local.hosts
    parallel = 10

    retry {
      attempts = 5
      interval = "1s"
      until    = self.ok
    }

    postcondition {
      condition     = self.ok
      error_message = "The new certificates are installed, but ${join("; ", self.problems)}."
    }
  }
}

locals {
  expiries = sort([for s in task.renewed : s.expires if s.expires != ""])
  silent   = local.expired ? [] : distinct(flatten([for b in task.before : b.unreached]))
  left     = flatten([for s in task.renewed : s.left])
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
  value = length(local.silent) == 0 ? null : join(" ", [
    "No answer from ${join(", ", local.silent)}, already before the run.",
    "See `etcdplay check`.",
  ])
  description = "The URLs with which no handshake was made; null if there are none."
}

output "own_certificate" {
  value = task.own.changed != true ? null : join(" ", [
    "The certificate of this machine is new.",
    "Timers have a copy of the old one until they are scheduled again.",
  ])
  description = "What else has the old client certificate of this machine; null if that has not changed."
}
