variable "snapshot" {
  default     = true
  description = "First take a snapshot on the host of a member, and test-restore it. It is the only way to undo a finished upgrade to 3.5."
}

variable "backup_dir" {
  default     = "/var/lib/etcd_backup"
  description = "The directory for the snapshot, on the host."
}

task "playbook" "snapshot" {
  source = "snapshot-v3.hcl"
  with   = { backup_dir = var.backup_dir }
}
