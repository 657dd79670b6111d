playbook "prune" {
  language    = 1
  description = "The shipped playbook prune-backups, without an etcd."
}

variable "cluster_id" {
  type        = string
  description = "The ID of the cluster."
}

variable "earlier" {
  type        = list(string)
  description = "Its IDs before a restore."
}

task "etcd_backup_remove" "remove" {
  place      = "nas"
  cluster_id = var.cluster_id
  earlier    = var.earlier
}
