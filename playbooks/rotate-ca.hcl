playbook "rotate-ca" {
  language    = 1
  version     = "1.0.0"
  description = "Rotate the CA in three passes: trust both CAs, install new certificates, trust only the new CA. Each run does the next pass, and says what clients need before the following pass."
}

headline {
  text          = local.headline
  way_back      = "rotate-ca with the old CA; the old files stay as FILE.before-RUN"
  nothing_to_do = local.turn.first > 3 ? "the members use and trust only this CA" : "pass ${local.turn.last} is done"
}

variable "ca_file" {
  type        = string
  description = "The new CA certificate, on this machine. In the end, the members trust only the CAs in this file."
}

include "certificates/renewal" {}

variable "merge_sides" {
  default     = false
  description = "Give peers and clients the same CA, although they have different ones now. A client's certificate can then act as a peer's."
}

include "restart/options" {}

variable "stop_after" {
  type        = number
  default     = null
  description = "Continue until this pass is done: 1, 2 or 3. Default: only the next one."

  validation {
    condition     = contains([1, 2, 3], coalesce(var.stop_after, 1))
    error_message = "stop_after must be 1, 2 or 3."
  }
}

variable "at_once" {
  default     = false
  description = "Replace the CA and the certificates on all hosts, and restart all members together. Use this for a CA that has expired; the cluster is unavailable meanwhile."
}

variable "own" {
  default     = true
  description = "Also change the files of this machine that the inventory's tls block names: add the CA, and renew the client certificate."
}

locals {
  seen     = concat(cluster.members, [localhost])
  holders  = var.own ? local.seen : cluster.members
  problems = flatten([for name, f in task.state : [for p in f.problems : "On ${name}, ${p}."]])
  expired  = [for name, f in task.state : name if f.expired]
  own      = task.state["localhost"]

  turn   = etcd::passes([for h in local.holders : task.state[h.name].pass], var.stop_after, var.at_once)
  stages = var.at_once || contains(local.turn.passes, 2)

  may_merge = var.side == "both" && !var.merge_sides

  titles = ["trust both CAs", "install certificates from the new CA", "trust only the new CA"]
  headline = var.at_once ? "replace the CA and all certificates, and restart all members together" : join("; ", [
    for pass in local.turn.passes : "pass ${pass} of 3: ${local.titles[pass - 1]}"
  ])

  order = var.at_once ? cluster.members : etcd::leader_last(cluster.members, task.cluster_health)

  left_out = var.at_once ? [] : [
    for m in task.cluster_health.members : m.name == "" ? m.id : m.name if !contains(cluster.members[*].name, m.host)
  ]

  # The members that see new certificates only after a restart.
  restarts = { for name, f in task.state : name => !var.at_once && (f.copied || f.stale || var.restart) }

  # What clients need before passes 2 and 3.
  needs = [
    "clients must trust both the old CA and the new one, ${var.ca_file}.",
    "clients that authenticate with a certificate must have one signed by the new CA.",
  ]
  has_clients = var.side != "peers" && (length(task.present_clients.clients) > 0 || !task.present_clients.known)
  connected   = "Connected now: ${join(", ", concat(task.present_clients.clients, task.present_clients.problems))}."

  for_clients = [
    "Before pass 2, ${local.needs[0]} This also applies to timers: schedule them again. If schedule issues their certificates, first append the new CA to the ca_file of the certificates block.",
    "Before pass 3, ${local.needs[1]} This also applies to timers: schedule them again.",
    "Clients and this machine may stop trusting the old CA.",
  ]
  to_go_on = [
    "For pass 2, run rotate-ca again, with a source of certificates.",
    "For pass 3, run rotate-ca again.",
    "Spare hosts still have the old certificates: give them new ones with first-certificates.",
  ]
}

phase "survey" {
  description = "Find the next pass, and check that the cluster is healthy."

  task "certificate_files" "state" {
    on_all  = local.seen
    side    = var.side
    ca_file = var.ca_file
  }

  task "assert" "files_can_change" {
    locked        = true
    condition     = length(local.problems) == 0
    error_message = "Nothing was changed. ${join(" ", local.problems)}"
  }

  task "assert" "has_certificates" {
    condition     = anytrue([for h in cluster.members : length(task.state[h.name].wanted) > 0])
    error_message = "No member has https with certificate files${var.side == "both" ? "" : " for ${var.side}"}."
  }

  task "assert" "none_expired" {
    condition     = var.at_once || length(local.expired) == 0
    error_message = "Certificates or their CA have expired on ${join(", ", local.expired)}, so members cannot be restarted one at a time. If the old CA can still sign, first run `etcdplay run renew-certificates`. Otherwise add --var at_once=true."
  }

  task "certificate_trust" "present_trust" { when = local.may_merge }

  task "assert" "sides_share_authority" {
    when          = local.may_merge
    condition     = !task.present_trust.apart
    error_message = "Peers and clients have different CAs. With one CA for both, a client could then act as a peer. Change each with --var side=peers or --var side=clients. To give both the same CA, add --var merge_sides=true."
  }

  # Otherwise etcdplay would lock itself out.
  task "assert" "own_files_fit" {
    locked        = true
    condition     = var.own || local.own.pass >= min(local.turn.last, 3)
    error_message = "Nothing was changed, because this machine could not connect afterwards. ${local.own.pass == 1 ? "Add ${var.ca_file} to ${join("", local.own.authorities)}" : "Put a certificate signed by ${var.ca_file} into ${join("", local.own.wanted[*].cert_file)}"}, or leave out --var own=false."
  }

  task "etcd_health" "cluster_health" { when = !var.at_once }

  task "assert" "every_member_serves" {
    locked        = true
    when          = length(local.turn.passes) > 0
    condition     = alltrue(task.cluster_health.members[*].serves)
    error_message = "Nothing was changed, because not all members serve: ${join("; ", task.cluster_health.problems)}."
  }

  task "assert" "none_cut_off" {
    locked        = true
    when          = length(local.turn.passes) > 0
    condition     = length(local.left_out) == 0
    error_message = "These members would be cut off: ${join(", ", local.left_out)}. Add their hosts to the members in the inventory."
  }

  task "etcd_clients" "present_clients" {}
}

phase "stage" {
  description = "Put the new certificates beside the old ones on all hosts. Nothing uses them yet."
  when        = local.stages

  task "certificate_stage" "issued" {
    on_each       = local.holders
    wanted        = task.state[target.name].wanted
    trusted_by    = [for t in local.own.trusted_by : t if t.pem == ""]
    certificates  = var.certificates
    sign_command  = var.sign_command
    ca_file       = var.ca_file
    ca_key_file   = var.ca_key_file
    valid_for     = var.valid_for
    keep_for      = "1h"
    allow_changes = var.allow_changes
    owner         = target.name == "localhost" ? null : cluster.user # of a file that is missing
    group         = target.name == "localhost" ? null : cluster.group
  }
}

phase "trust_both" {
  description = "Pass 1: add the new CA, and restart one member at a time."
  when        = var.at_once || contains(local.turn.passes, 1)

  task "certificate_authority" "own_authority" {
    on   = localhost
    when = var.own && length(local.own.authorities) > 0
    path = local.own.authorities[0]
    from = var.ca_file
  }

  task "playbook" "add_new" {
    when     = var.at_once || task.state[each.value.name].pass == 1
    for_each = local.order
    source   = "authority-member.hcl"
    with = {
      member         = each.value
      files          = task.state[each.value.name].authorities
      ca_file        = var.ca_file
      only           = var.at_once
      restart        = !var.at_once
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "new_certificates" {
  description = "Pass 2: activate the new certificates, on one host at a time."
  when        = local.stages

  task "certificate_handshakes" "tried" {
    on_all = local.holders
    when   = !var.at_once
    staged = task.issued[target.name].files

    retry {
      attempts = 6
      interval = "2s"
      until    = self.ok && length(self.unreached) == 0
    }

    postcondition {
      condition     = self.ok && length(self.unreached) == 0
      error_message = "No certificate was installed: ${join("; ", concat(self.problems, [for u in self.unreached : "${u} does not answer"]))}."
    }
  }

  task "confirm" "clients_trust" {
    when    = !var.at_once && local.has_clients
    message = "From now on, ${local.needs[0]} ${local.connected} Are they ready?"
    typed   = "clients are ready"
  }

  task "certificate_switch" "own_certificate" {
    on     = localhost
    when   = var.own
    wanted = local.own.wanted
    files  = task.issued["localhost"].files
  }

  task "playbook" "replace_files" {
    when     = task.issued[each.value.name].changed || task.state[each.value.name].stale
    for_each = local.order
    source   = "certificates-member.hcl"
    with = {
      member         = each.value
      wanted         = task.state[each.value.name].wanted
      files          = task.issued[each.value.name].files
      restart        = local.restarts[each.value.name]
      outage         = var.at_once
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "trust_new" {
  description = "Pass 3: remove the other CAs, and restart one member at a time."
  when        = contains(local.turn.passes, 3)

  # From the files as they are now, not from what this run has meant to do.
  task "certificate_files" "ready" {
    on_all  = local.seen
    side    = var.side
    ca_file = var.ca_file
  }

  task "assert" "all_are_ready" {
    locked        = true
    condition     = alltrue([for f in task.ready : f.pass >= 3])
    error_message = "The old CA was not removed, because these hosts still need it: ${join(", ", [for name, f in task.ready : name if f.pass < 3])}. Start a new run."
  }

  task "confirm" "clients_renewed" {
    when    = local.has_clients
    message = "From now on, ${local.needs[1]} ${local.connected} Are they ready?"
    typed   = "clients are ready"
  }

  task "playbook" "drop_old" {
    when     = task.state[each.value.name].pass < 4 && length(task.state[each.value.name].authorities) > 0
    for_each = local.order
    source   = "authority-member.hcl"
    with = {
      member         = each.value
      files          = task.state[each.value.name].authorities
      ca_file        = var.ca_file
      only           = true
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "restart_all" {
  description = "Restart all members together, and wait until they serve."
  when        = var.at_once

  # A member becomes active only with a quorum, so no start waits.
  task "systemd_unit" "restart_together" {
    on_all         = cluster.members
    state          = "restarted"
    wait           = false
    keep_release   = true
    allow_downtime = true
  }

  task "etcd_health" "all_back" {
    wait_for = "serving"
    timeout  = var.health_timeout
  }
}

output "passes_done" {
  value       = local.turn.done
  description = "How many of the three passes are done."
}

output "next" {
  value = join(" ", concat(
    local.turn.done == 3 ? ["The members trust only the new CA."] : [],
    var.side == "peers" ? [] : [local.for_clients[local.turn.done - 1]],
    [local.to_go_on[local.turn.done - 1]],
  ))
  description = "What clients need before the next pass."
}
