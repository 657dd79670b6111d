output "member_id" {
  value       = task.add.id
  description = "The ID of the new member, hex."
}

output "initial_cluster" {
  value       = task.add.initial_cluster
  description = "The initial cluster that the new member was configured with."
}
