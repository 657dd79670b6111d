# A healthy member that is replaced on another host stays until the new one votes.
locals {
  choices = [
    local.reused ? "the host is the same" : "",
    var.add_first == false ? "add_first is false" : "",
  ]
  obstacles            = etcd::why_remove_first(task.before_health, local.old.name, local.target.member.name)
  against_adding_first = concat(compact(local.choices), local.obstacles)
  can_add_first        = length(local.against_adding_first) == 0

  # A resumed run reads the health again, and has to keep the order.
  adds_first = task.step_down.status == "ok"

  # For the headline, if the operator may expect either order.
  place = local.reused ? "the same host" : local.target.name
  order = (
    local.can_add_first
    ? ", which joins first. Clients then need the endpoints ${local.for_clients}"
    : var.add_first == true || !local.reused && contains(local.serving, local.old.id)
    ? ". The old member is removed first, since ${join(" and ", local.against_adding_first)}"
    : ""
  )
  arriving = [local.target]
}

include "client-endpoints" {}
