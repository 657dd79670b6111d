output "revision" {
  value       = task.restore[local.restored[0].name].revision
  description = "The revision that the restored cluster started with."
}

output "lost_revisions" {
  value       = task.final_loss.revisions
  description = "How many revisions of the reachable hosts are lost, at most; null if this cannot be determined."
}

output "not_counted" {
  value       = task.loss.not_counted
  description = "Which writes may be lost besides those in lost_revisions; null if there are none."
}

output "clients" {
  value       = var.keep_revision ? "Restart all clients that hold a lock or a lease: with keep_revision, the leases of the snapshot are valid again." : null
  description = "What to do about clients that have sessions of the old cluster; null if these have ended."
}

output "authentication" {
  value       = length(task.access.changes) == 0 ? null : "Logins have changed: ${join("; ", task.access.changes)}."
  description = "How the users differ from those of the snapshot or of the old cluster; null if they do not."
}

output "watchers" {
  value       = var.keep_revision || local.too_low ? "The revision was not raised above that of the old cluster. Restart all clients that watch keys: their caches are from the old cluster.${local.found.kubernetes ? " Begin with the API servers, then restart controller managers, schedulers and kubelets." : ""}" : null
  description = "What to do about clients that continue to watch; null if the revision was raised above theirs."
}

output "space" {
  value       = local.space == "" ? null : local.space
  description = "What to do about a database that is larger than etcd's quota; null if it is not."
}

output "alarms" {
  value       = !var.even_if_alarm ? null : length(task.proof.alarms) == 0 ? null : "The cluster refuses writes, because its data has an alarm (${join(", ", task.proof.alarms)}). `etcdplay repair` clears the alarm."
  description = "What to do about alarms that came with the data; null if there are none."
}

output "boot" {
  value       = length(local.not_at_boot) == 0 ? null : "etcd would not start after a reboot of ${join(", ", local.not_at_boot)}. `etcdplay repair` enables it there."
  description = "What to do about hosts that do not start etcd when they boot; null if all do."
}

output "cluster_id" {
  value       = local.cluster_id
  description = "The ID of the restored cluster, hex. Members of the old cluster have another cluster ID and cannot join."
}

output "token" {
  value       = local.token
  description = "The initial cluster token from now on. Write it into the inventory, and also the cluster's ID if the inventory has one."
}

output "old_data" {
  value       = local.kept
  description = "The directory that has the old data, on each host. A WAL that was outside the data directory is kept next to its old path, with the same suffix."
}

output "next_backup" {
  value       = "${var.keep_cluster ? "Take" : "The cluster has a new ID, so take"} a backup now: `etcdplay run backup`"
  description = "What to do so that the new cluster can be restored."
}

output "inventory_members" { value = local.hosts[*].name }

output "undo_command" {
  value       = task.before.quorum ? "To return to the old cluster: `etcdplay run undo-restore --var run=${run.id}${length(var.lost) == 0 ? "" : " --var lost=${join(",", var.lost[*].name)}"}`" : null
  description = "The command that undoes the restore; null if the old cluster had no quorum, and so cannot be returned to."
}

locals {
  # A cluster whose members stay down after a reboot would be lost again.
  not_at_boot = [for h in local.hosts : h.name if !task.settings[h.name].at_boot && !contains(local.to_enable, h.name)]
}
