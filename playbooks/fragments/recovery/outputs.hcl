# The outputs of local.recovered, a task that creates a new cluster. They are null if it is skipped.
output "revision" {
  value       = local.recovered.revision
  description = "The revision that the cluster started with. With keep_revision, or if provably nothing is lost, it is that of the survivor's data."
}

output "lost_revisions" {
  value       = local.recovered.lost_revisions
  description = "How many revisions of the readable members are missing in the cluster. Revisions that only lost members had are not counted."
}

output "not_counted" {
  value       = local.recovered.not_counted
  description = "Which writes may be lost besides those in lost_revisions; null if there are none."
}

output "clients" {
  value       = local.recovered.clients
  description = "What to do about clients that have sessions of the old cluster; null if these have ended."
}

output "authentication" {
  value       = local.recovered.authentication
  description = "How the users differ from those of the old cluster; null if they do not."
}

output "watchers" {
  value       = local.recovered.watchers
  description = "What to do about clients that continue to watch; null if the revision was raised above theirs."
}

output "space" {
  value       = local.recovered.space
  description = "What to do about a database that is larger than etcd's quota; null if it is not."
}

output "alarms" {
  value       = local.recovered.alarms
  description = "What to do about alarms that came with the data; null if there are none."
}

output "boot" {
  value       = local.recovered.boot
  description = "What to do about hosts that do not start etcd when they boot; null if all do."
}

output "cluster_id" {
  value       = local.recovered.cluster_id
  description = "The ID of the recovered cluster, hex. It is the old one, unless no host and no inventory had it, or the cluster was restored on other hosts or in parallel."
}

output "token" {
  value       = local.recovered.token
  description = "The initial cluster token from now on. It changes only with the cluster's ID, and both then belong in the inventory."
}

output "old_data" {
  value       = local.recovered.old_data
  description = "The directory that has the old data, on each host."
}

output "next_backup" {
  value       = local.recovered.next_backup
  description = "What to do so that the new cluster can be restored."
}

output "inventory_members" { value = local.recovered.inventory_members }
