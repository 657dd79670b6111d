output "old_member_id" {
  value       = local.old.id
  description = "The ID of the removed member, hex."
}

output "new_member_id" {
  value       = task.add.id
  description = "The ID of the new member, hex."
}

output "endpoints" {
  value       = local.adds_first ? local.for_clients : null
  description = "After adding first: the client URLs that clients need from now on, separated by commas."
}

output "old_data" {
  value       = task.old_data.moved ? task.old_data.to : null
  description = "Where the old data directory on the new member's host was moved to; null if there was none."
}

output "other_problems" {
  value       = task.proof.ok && task.proof.hash_equal ? null : join("; ", task.proof.problems)
  description = "What is still wrong with the cluster, besides the member that was replaced; null if nothing is."
}

output "inventory_members" { value = distinct(concat(local.listed_hosts, local.staying_hosts)) }

locals {
  # The hosts of the members afterwards: those that the inventory lists, in its order, and those that stay.
  listed_hosts = [
    for h in cluster.members : h.name == var.failed.name ? local.target.name : h.name
    if h.name == var.failed.name || contains(task.before_health.members[*].host, h.name)
  ]
  staying_hosts = [for m in task.before_health.members : m.host if m.host != "" && m.host != var.failed.name]
}
