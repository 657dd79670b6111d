output "backup" {
  value       = task.backup.backup_dir
  description = "The directory on the survivor that has the backup of its data."
}

output "member_id" {
  value       = task.alone.member_id
  description = "The ID of the surviving member."
}

output "members" {
  value       = 1 + length(var.rejoin)
  description = "How many members the cluster has now."
}

output "held" {
  value       = [for h in local.others : h.name if !contains(var.rejoin[*].name, h.name)]
  description = "Hosts on which etcd is masked, so that it cannot start with its old data. Once that data is moved away, remove the mask with systemd_unit and state = \"unmasked\", or with join-member-v2."
}

output "proxies" {
  value       = local.proxies
  description = "The proxies that were found, and what each needs now that the members have changed."
}

output "inventory_members" { value = concat([var.survivor.name], var.rejoin[*].name) }

locals {
  proxies = flatten([for name, r in task.proxies : [for p in r.proxies : "${name}: ${p.unit} (${p.kind}): ${p.needs}"]])
}
