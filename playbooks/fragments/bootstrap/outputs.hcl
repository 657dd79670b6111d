output "token" {
  value       = local.token
  description = "The initial cluster token that the members use."
}

include "size" {}

output "endpoints" {
  value       = cluster.endpoints
  description = "The client URLs of the members."
}

output "cluster_id" {
  value       = task.proof.cluster_id
  description = "The ID of the new cluster, hex."
}

output "warnings" {
  value       = distinct(flatten([for r in task.review : r.warnings]))
  description = "Warnings if the cluster accepts writes without credentials, never compacts, or has no backup destination."
}

output "inventory_members" { value = cluster.members[*].name }

output "inventory_hosts" {
  value       = local.members
  description = "The URLs and certificate files of the members."
}

output "inventory_created" {
  value       = true
  description = "The cluster is new, so the inventory also gets the values that it does not state yet."
}

# This output depends on no task, so the run itself can use it to connect to the members.
output "inventory_tls" {
  value = local.first_files == null || !local.needs_tls ? null : {
    on_hosts  = local.first_files.ca_file != null
    ca_file   = local.first_files.ca_file == null ? var.ca_file : local.first_files.ca_file
    cert_file = local.first_files.ca_file == null ? null : local.first_files.cert_file
    key_file  = local.first_files.ca_file == null ? null : local.first_files.key_file
  }
  description = "The tls block that the inventory needs, if it has none, or one without a client certificate."
}
