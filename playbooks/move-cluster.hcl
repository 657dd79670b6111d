playbook "move-cluster" {
  language    = 1
  version     = "1.0.0"
  description = "Move members to other hosts: add all new members, then remove the old ones, the leader last."
}

headline {
  text          = "move to ${join(", ", var.to[*].name)}: add ${length(local.move.joining)} and remove ${length(local.move.leaving)}, which leaves ${local.move.size == 1 ? "1 member" : "${local.move.size} members"}. Once the new ones vote, clients need the endpoints ${local.for_clients}"
  way_back      = "another move: a removed member cannot return. Its old data is not deleted"
  nothing_to_do = "the members are on these hosts already"
}

variable "to" {
  type        = list(host)
  description = "The hosts that get members, in this order. They must be in the inventory, and have etcd unless the inventory has an install block. Those that have a member keep it."

  validation {
    condition     = length(var.to) > 0
    error_message = "Name at least one host: --var to=node4,node5,node6."
  }

  validation {
    condition     = length(distinct(var.to[*].name)) == length(var.to)
    error_message = "A host is listed twice: ${join(", ", var.to[*].name)}."
  }
}

variable "from" {
  type        = list(host)
  default     = []
  description = "The hosts whose members leave, if others are to stay. Default: all that are not in the variable to."

  validation {
    condition     = !anytrue([for h in var.from : contains(var.to[*].name, h.name)])
    error_message = "A host is in both --var from and --var to. For a new member on the same host, use replace-member."
  }
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Old hosts whose machines are lost. They are never contacted, and nothing is cleaned up on them."
}

variable "wait_for_clients" {
  type        = string
  default     = null
  description = "How long to wait, such as 30m, until no client is connected to an old member. Default: ask instead."
}

variable "ignore_clients" {
  type        = list(string)
  default     = []
  description = "Addresses or process names of clients that are not waited for, since they learn the new members by themselves."
}

include "join/old-data" {}
include "health-timeout" {}

# A resumed run reads the health again. So who joins and who leaves follows from the member list alone.
locals {
  listed = [for h in cluster.members : h if !contains(var.lost[*].name, h.name)]

  # An earlier move may have left no member on the hosts that the inventory lists.
  first_endpoints = distinct(flatten(
    concat(local.listed, [for h in var.to : h if task.new_data[h.name].exists])[*].member.client_urls
  ))

  members = etcd::with_hosts(task.before.members, host)
  move    = etcd::move(local.members, host, cluster.members[*].name, var.from[*].name, var.to[*].name, var.lost[*].name)

  # Old hosts whose members an earlier run has removed, perhaps without cleaning up.
  untidy = [for h in local.move.vacated : h if task.old_data[h.name].exists || contains(cluster.members[*].name, h.name)]

  endpoints     = flatten(local.move.present[*].member.client_urls)
  new_endpoints = local.move.endpoints
  all_endpoints = distinct(concat(local.new_endpoints, local.endpoints))
  arriving      = var.to

  serving = [for m in task.state.members : m.id if m.serves]
  down    = [for m in local.move.leaving : m if !contains(local.serving, m.id)]

  # What is left once the members that were down are removed.
  dropped   = [for name, r in task.drop : name if r.status == "ok"]
  models    = [for h in local.move.present : h.name if !contains(local.dropped, h.name)]
  remaining = etcd::removal_order([for m in local.move.leaving : m if !contains(local.dropped, m.host)], task.state)

  connected = concat(task.clients_left.clients, task.clients_left.problems)

  less_secure = etcd::why_less_secure(local.move.joining, task.before.members, host)

  # For the checks and their messages.
  if_meant         = "If you intend that, for example after a move that stopped halfway, add --var from=${join(",", local.move.leaving[*].host)}."
  unwell           = [for m in task.state.members : m.id if !m.healthy && !contains(local.down[*].id, m.id)]
  learner_commands = etcd::learner_commands(task.state.members)
  not_lost = [
    for h in var.lost : h.name
    if !contains(local.move.old, h.name) || anytrue([for m in task.state.members : m.serves if m.host == h.name])
  ]
  strangers = [for h in local.move.vacated : h.name if !contains(local.untidy[*].name, h.name)]
  foreign = [
    for h in local.move.vacated : h.name if !task.old_data[h.name].exists ? false : (
      task.left_data[h.name].cluster_id != task.state.cluster_id
      || contains(local.members[*].id, task.left_data[h.name].member_id)
    )
  ]
  occupied = [for h in local.move.joining : h.name if task.new_data[h.name].exists]
  unfit = concat(
    flatten([
      for name, s in task.host_settings : [for p in s.problems : "On ${name}, ${p}"] if !contains(local.lacking_etcd, name)
    ]),
    [
      for name, why in local.wrong_releases :
      "${name} has ${why}: `etcdplay run match-version --var hosts=${name}`" if why != ""
    ],
  )
  wrong_releases = {
    for h in local.move.joining :
    h.name => etcd::why_not_join(task.host_settings[h.name].version, task.state.members[*].version)
  }
  bad_certificates = flatten([
    for h in local.move.joining : [for p in task.new_certificates[h.name].problems : "${h.name}: ${p}"]
    if !contains(local.lacking_certificates, h.name)
  ])
}

include "client-endpoints" {}

phase "survey" {
  description = "Check the cluster, and all new and old hosts."
  on_all      = var.to

  task "stat" "new_data" { path = "${cluster.data_dir}/member" }
  task "etcd_members" "before" { endpoints = local.first_endpoints }

  # With all new hosts, since a resumed run may find the cluster only there.
  task "etcd_health" "state" {
    endpoints = distinct(concat(local.first_endpoints, flatten(var.to[*].member.client_urls)))
  }

  task "assert" "no_learner" {
    locked        = true
    condition     = length(task.state.learners) == 0 || !task.state.quorum
    error_message = "These members were added earlier and are still learners (Q2): ${join(", ", task.state.learners)}. First promote or remove them: ${join("; ", local.learner_commands)}."
  }

  task "assert" "can_move" {
    locked        = true
    condition     = task.state.quorum && length(concat(local.unwell, task.state.alarms, task.state.refused)) == 0
    error_message = "Not healthy: ${join("; ", task.state.problems)}. A move needs a quorum, and only members that leave may be down. `etcdplay check` shows what to do."
  }

  task "assert" "hosts_known" {
    condition     = length(var.from) > 0 || length(local.move.hostless) == 0
    error_message = "No host of the inventory has the peer URL of ${join(", ", local.move.hostless)}. Add the host, or name those that leave with --var from=HOST,HOST."
  }

  task "assert" "enough_hosts" {
    locked = true
    condition = (
      length(var.to) >= length(local.move.leaving)
      && (length(var.from) > 0 || local.move.size > 2 || local.move.size >= length(cluster.members))
    )
    error_message = "The cluster would shrink from ${task.before.count} members to ${local.move.size}, without those on ${join(", ", local.move.leaving[*].host)}. ${length(var.to) >= length(local.move.leaving) ? local.if_meant : "Name the hosts that leave with --var from=HOST,HOST, and as many hosts with --var to."} To make a cluster smaller, use remove-member."
  }

  task "assert" "lost_are_gone" {
    condition     = length(local.not_lost) == 0
    error_message = "The variable lost is for old hosts whose members do not answer. Leave out ${join(", ", local.not_lost)}, or, if you cannot log in to an old host, switch its machine off first."
  }

  task "stat" "old_data" {
    description = "etcd is permanently stopped on the old hosts. If the machine is lost, use --var lost=HOST."

    on_all = local.move.reached
    path   = "${cluster.data_dir}/member"
  }

  task "etcd_data_dir" "left_data" {
    on_each    = local.move.reached
    when       = task.old_data[target.name].exists && contains(local.move.vacated[*].name, target.name)
    skip_pages = true
  }

  task "assert" "were_members" {
    condition     = length(local.strangers) == 0 || length(local.move.joining) == 0
    error_message = "The cluster has no member on ${join(", ", local.strangers)}. Correct the variable from."
  }

  # The members that answer may be another cluster than the inventory's, if that one is down.
  task "assert" "same_cluster" {
    locked        = true
    condition     = length(local.foreign) == 0
    error_message = "Cluster ${task.state.cluster_id} answers, and has no member on ${join(", ", local.foreign)}. But the data there does not belong to a member that this cluster has removed. `etcdplay check` shows whose data it is."
  }

  task "assert" "new_are_empty" {
    condition     = var.set_old_data_aside || length(local.occupied) == 0
    error_message = "${cluster.data_dir} has etcd data on ${join(", ", local.occupied)}. If it belongs to earlier members, move it aside with --var set_old_data_aside=true."
  }

  include "move-cluster/needs" {}

  # join-member checks its host too, but only after the one before it has joined.
  task "etcd_settings" "host_settings" {
    on_all    = concat(var.to, local.move.reached)
    moves_log = true
    joins     = contains(local.move.joining[*].name, target.name)
  }

  task "assert" "hosts_fit" {
    locked        = true
    condition     = length(local.unfit) == 0
    error_message = "${join(". ", local.unfit)}. Correct this, or the inventory, before you move the members."
  }

  include "join/no-less-secure" {}

  task "etcd_certificates" "new_certificates" {
    when   = contains(local.move.joining[*].name, target.name)
    member = target.member
    peers  = flatten([for m in local.members : m.peer_urls if contains(local.serving, m.id)])
  }

  task "assert" "certificates_join" {
    condition     = length(local.bad_certificates) == 0
    error_message = "The certificates do not allow these hosts to join: ${join("; ", local.bad_certificates)}. Install new ones from your CA: `etcdplay run first-certificates --var hosts=${join(",", local.move.joining[*].name)} --var ca_file=ca.pem --var ca_key_file=ca-key.pem`. With a certificates block in the inventory, missing ones are installed for you."
  }

  # For the plan, which shows them.
  task "etcd_clients" "clients_now" {
    when  = length(local.move.leaving) > length(local.down)
    hosts = [for m in local.move.leaving : m.host if contains(local.serving, m.id)]
  }

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}
}

phase "tidy" {
  description = "Keep the data of members that were removed earlier, and keep their etcd from starting again."
  when        = length(local.untidy) > 0
  on_each     = local.untidy

  # The guard cannot see a cluster that has no member on the hosts that the inventory lists.
  task "systemd_unit" "mask_vacated" {
    state          = "masked"
    allow_downtime = !anytrue([for h in cluster.members : contains(local.members[*].host, h.name)])
  }

  task "move" "vacated_data" {
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.removed-${run.id}"
    missing_ok = true
  }

  task "move" "vacated_log" {
    when       = task.host_settings[target.name].wal_dir != ""
    from       = task.host_settings[target.name].wal_dir
    to         = "${task.host_settings[target.name].wal_dir}.removed-${run.id}"
    missing_ok = true
  }
}

phase "drop" {
  description = "Remove the old members that are down: etcd adds no member while they are listed, and they do not help the quorum."
  when        = length(local.down) > 0

  task "playbook" "drop" {
    for_each = local.move.leaving
    when     = !contains(local.serving, each.value.id)
    source   = "leave-member.hcl"
    with = {
      id             = each.value.id
      host           = one([for h in local.move.reached : h if h.name == each.value.host])
      wal_dir        = join("", [for name, s in task.host_settings : s.wal_dir if name == each.value.host])
      endpoints      = local.endpoints
      health_timeout = var.health_timeout
      keep_tolerance = etcd::tolerance(task.before.count)
    }
  }
}

phase "grow" {
  description = "Add one host at a time. Clients can keep their endpoints meanwhile."
  when        = length(local.move.joining) > 0

  task "playbook" "arrive" {
    for_each = local.move.joining
    source   = "join-member.hcl"
    with = {
      new                = each.value
      endpoints          = local.endpoints
      like               = local.models
      prepare_hosts      = false
      set_old_data_aside = var.set_old_data_aside
      health_timeout     = var.health_timeout
      linked_log         = task.host_settings[each.value.name].log_linked ? task.host_settings[each.value.name].wal_dir : ""
    }
  }

  # join-member leaves the unit disabled on a listed host that had the settings of a member before.
  task "systemd_unit" "enable_listed" {
    on_each = local.move.joining
    when    = contains(cluster.members[*].name, target.name)
    state   = "enabled"
  }
}

phase "compare" {
  description = "Check that the new members have the data of the old ones, while these are still there."
  when        = length(local.remaining) > 0

  task "etcd_health" "same_data" {
    endpoints = local.all_endpoints
    wait_for  = "healthy"
    hash      = true
    timeout   = var.health_timeout
  }
}

phase "clients" {
  description = "Old and new members serve. Let clients change to the new endpoints."
  when        = length(local.remaining) > 0

  task "etcd_clients" "clients_left" {
    when  = var.wait_for_clients == null
    hosts = local.remaining[*].host
  }

  task "confirm" "clients_moved" {
    when    = var.wait_for_clients == null
    message = "From now on, clients need these endpoints: ${local.for_clients}. Connected to old members: ${length(local.connected) == 0 ? "nobody" : join(", ", local.connected)}. Remove the members on ${join(", ", local.remaining[*].host)}?"
  }

  task "etcd_clients" "clients_gone" {
    when    = var.wait_for_clients != null
    hosts   = local.remaining[*].host
    timeout = coalesce(var.wait_for_clients, "1m")

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "10s"
      until = self.known && alltrue([
        for c in self.connections : contains(var.ignore_clients, c.address) || contains(var.ignore_clients, c.process)
      ])
    }

    postcondition {
      condition = self.known && alltrue([
        for c in self.connections : contains(var.ignore_clients, c.address) || contains(var.ignore_clients, c.process)
      ])
      error_message = "Still connected to old members: ${join(", ", concat(self.clients, self.problems))}. Give them these endpoints, then resume: ${local.for_clients}."
    }
  }
}

phase "shrink" {
  description = "Remove one old member at a time, the leader last. Clients need the new endpoints."
  when        = length(local.remaining) > 0

  task "playbook" "leave" {
    for_each = local.remaining
    source   = "leave-member.hcl"
    with = {
      id             = each.value.id
      host           = one([for h in local.move.reached : h if h.name == each.value.host])
      wal_dir        = join("", [for name, s in task.host_settings : s.wal_dir if name == each.value.host])
      endpoints      = local.all_endpoints
      health_timeout = var.health_timeout
      keep_tolerance = etcd::tolerance(local.move.size)
    }
  }
}

phase "prove" {
  description = "Check that every member is healthy."

  task "etcd_health" "moved" {
    endpoints = local.new_endpoints
    wait_for  = "healthy"
    timeout   = var.health_timeout
  }
}

output "endpoints" {
  value       = local.for_clients
  description = "The client URLs that clients need from now on, separated by commas."
}

output "tolerates" {
  value       = etcd::tolerance(local.move.size)
  description = "How many members may fail now before the cluster stops."
}

output "inventory_members" {
  value = concat([for m in local.move.staying : m.host if m.host != ""], local.move.joining[*].name)
}
