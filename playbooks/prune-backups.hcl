playbook "prune-backups" {
  language    = 1
  version     = "1.0.0"
  description = "Permanently remove backups without taking a new one: those outside the retention (keep in the inventory), those with given names, or those from before a restore. The newest good backup is kept."
}

headline {
  text          = "permanently remove backups from ${join(", ", local.places[*].name)}"
  way_back      = "none: a removed backup is gone"
  nothing_to_do = "no backup needs to be removed"
}

variable "names" {
  type        = list(string)
  default     = []
  description = "Remove the backups with these names. Retention (keep) is then not applied."
}

variable "earlier" {
  type        = list(string)
  default     = []
  description = "Remove all backups with these cluster IDs, which the cluster had before a restore. Retention (keep) is then not applied."
}

phase "survey" {
  description = "Check that the cluster serves: without a quorum, any backup may be needed."

  task "etcd_health" "serving" { require = "quorum" }
  include "backup-places" {}
}

phase "remove" {
  description = "Remove the backups from each destination."

  task "etcd_backup_remove" "remove" {
    for_each   = local.places
    on         = each.value.host == "" ? localhost : host[each.value.host]
    place      = each.key
    cluster_id = task.serving.cluster_id
    names      = var.names
    earlier    = var.earlier
  }
}

output "removed" {
  value       = { for name, r in task.remove : name => r.removed }
  description = "The backups that were removed, by destination."
}
