playbook "change-address" {
  language    = 1
  version     = "1.0.0"
  description = "Give members the peer and client URLs that the inventory now has for their hosts. They keep their data."
}

headline {
  text          = "give ${join(", ", var.hosts[*].name)} the addresses of the inventory${local.quorum ? "" : "; if the members do not find each other, build a new cluster from the data of one member"}"
  nothing_to_do = "the members have these addresses already"
}

variable "hosts" {
  type        = list(host)
  description = "The hosts that have a new address. Their settings may have it already, and their etcd may run or not."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host: --var hosts=node1,node2."
  }
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. This matters only if the members cannot find each other (see recover-quorum-v3)."
}

variable "allow_downtime" {
  default     = false
  description = "Restart a member even if the cluster accepts no writes without it. A single member is always restarted."
}

include "recovery/lost-members" {}
include "recovery/other-cluster" {}
include "recovery/survivor" {}
include "short-timeout" {}

locals {
  bad_certificates = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])
  quorum           = anytrue([for s in task.found : s.quorum])
  staying          = setsubtract(cluster.members[*].name, concat(var.hosts[*].name, var.lost[*].name))
  obstacles        = [for name, s in task.found : "On ${name}, ${s.obstacle}." if s.obstacle != ""]
  strangers        = [for h in var.hosts : h.name if !contains(cluster.members[*].name, h.name)]

  # The hosts whose etcd serves at the new addresses already, so that only the member list is wrong.
  arrived = [
    for h in var.hosts : h.name
    if task.found[h.name].listens && length(setsubtract(h.member.client_urls, task.found[h.name].client_urls)) == 0
  ]

  # Whether the cluster serves, but at none of the inventory's endpoints. The guard of a restart cannot see it then.
  all_old = anytrue([for s in task.found : s.elsewhere])

  # The inventory may list hosts that have yet to join.
  is_single = length(cluster.members) == 1 || anytrue([for s in task.found : s.alone == true])

  # Members whose restart would cost the quorum. Those that are down are started first, and then it does not.
  needed = [
    for name, s in task.found : name
    if s.needed && !contains(local.arrived, name) && alltrue([for other in task.found : other.serves])
  ]

  # Whether the members have found each other, so that the member list can be changed.
  in_place  = local.quorum ? true : task.after_start.quorum
  recovered = task.recover
}

phase "survey" {
  description = "Find the members by their data, and check that their certificates are valid for the new addresses."
  on_all      = var.hosts

  task "assert" "in_cluster" {
    condition     = length(local.strangers) == 0
    error_message = "Not a member of cluster ${cluster.name} in the inventory: ${join(", ", local.strangers)}."
  }

  task "etcd_service" "found" {}

  task "assert" "may_start" {
    locked        = true
    condition     = length(local.obstacles) == 0
    error_message = "Nothing was changed. ${join(" ", local.obstacles)}"
  }

  task "assert" "others_first" {
    condition     = local.quorum || length(local.staying) < etcd::quorum(length(cluster.members))
    error_message = "The cluster has no quorum, although most members have kept their address. Start those members first: `etcdplay run start-member --var hosts=${join(",", local.staying)}`."
  }

  # Other guards know a member by its peer URLs, which the member list does not have yet.
  task "assert" "can_restart" {
    locked        = true
    condition     = length(local.needed) == 0 || local.is_single || var.allow_downtime
    error_message = "The cluster accepts no writes while ${join(", ", local.needed)} restarts (Q8). Start the members that are down first, or accept the interruption with --var allow_downtime=true."
  }

  task "etcd_certificates" "certificates" {
    member = target.member
    alone  = length(cluster.members) == 1
  }

  task "assert" "certificates_fit" {
    condition     = alltrue([for name, r in task.certificates : r.ok])
    error_message = "Nothing was changed, because the certificates are not valid for the new addresses: ${join("; ", local.bad_certificates)}."
  }
}

# A member that has moved still reaches those that have not, and these answer over its connections. Even without a
# quorum, a member that starts writes what is committed in its WAL to its database, so that a recovery has it.
phase "start" {
  description = "Without a quorum: start the members at their new addresses, and see whether they find each other."
  when        = !local.quorum
  on_all      = var.hosts

  task "etcd_configure" "new_urls" {
    member = target.member
    moves  = true
  }

  task "systemd_unit" "unmask" { state = "unmasked" }

  task "systemd_unit" "restart_all" {
    state          = "restarted"
    wait           = false
    keep_release   = true
    allow_downtime = true
  }

  task "etcd_remains" "after_start" {
    lost          = var.lost[*].name
    lost_members  = var.lost_members
    survivor      = var.survivor == null ? null : var.survivor.name
    even_if_other = var.even_if_other
  }
}

phase "move" {
  description = "With a quorum: change one member at a time, in place."
  when        = local.in_place

  # Members that are down go first, because starting them makes the quorum safer.
  task "playbook" "move" {
    for_each = concat(
      [for h in var.hosts : h if !task.found[h.name].serves],
      [for h in var.hosts : h if task.found[h.name].serves],
    )
    source = "change-address-member.hcl"
    with = {
      member         = each.value
      id             = task.found[each.value.name].member_id
      served         = task.found[each.value.name].serves
      restart        = local.quorum && !contains(local.arrived, each.value.name)
      allow_downtime = var.allow_downtime || local.is_single || local.all_old
      health_timeout = var.health_timeout
    }
  }
}

# etcd changes its member list only with a quorum, which members that look for each other at old addresses never get.
phase "recover" {
  description = "If the members cannot find each other: continue with the data of the most up-to-date member."
  when        = !local.in_place

  task "playbook" "recover" {
    source = "recover-quorum-v3.hcl"
    with = {
      lost           = var.lost
      lost_members   = var.lost_members
      survivor       = var.survivor
      even_if_behind = var.even_if_behind
      even_if_other  = var.even_if_other
      even_if_alarm  = true # an existing alarm is not a failure of the move
    }
  }
}

include "recovery/outputs" {}

output "old_client_urls" {
  value       = { for name, s in task.found : name => s.client_urls }
  description = "The client URLs that each host had before, if its member served. Clients have to use the new ones."
}
