playbook "snapshot-v3" {
  language    = 1
  version     = "1.0.0"
  description = "Take a snapshot of the cluster, check all of it, and test-restore it with a real etcd."
}

headline { text = "save a snapshot in ${var.backup_dir} on ${var.to_controller ? "this machine" : local.node.name}" }

variable "node" {
  type        = host
  default     = null
  description = "The member to take the snapshot of. Default: the first of the inventory's members, or a healthy one if that is down."
}

variable "to_controller" {
  default     = false
  description = "Save the snapshot to the machine that etcdplay runs on; backup_dir is then a directory there. Otherwise it stays on the member's host."
}

variable "backup_dir" {
  default     = "/var/lib/etcd_backup"
  description = "The directory to save snapshots in. If it is missing, it is created with access only for the user that writes the snapshot."

  validation {
    condition     = startswith(var.backup_dir, "/")
    error_message = "The path must be absolute. Only with to_controller=true can it be relative to the current directory."
  }
}

variable "try" {
  default     = true
  description = "Restore the snapshot into a temporary directory next to it, and run an etcd on that for a moment. This needs as much disk space again."
}

variable "etcd" {
  type        = string
  default     = null
  description = "The etcd binary to test the snapshot with. Default: the one in the search path, else the one built into etcdplay."
}

variable "stale_ok" {
  default     = false
  description = "Take the snapshot even if the member's data may be stale, because it has no quorum or has fallen behind. If authentication is enabled, it fails without a quorum; use recover-quorum-v3 then."
}

locals {
  node     = coalesce(var.node, [for h in cluster.members : h if h.name == task.member.host]...)
  snapshot = "${trimsuffix(var.backup_dir, "/")}/${cluster.name}-${run.id}.db"
  lacking  = [for m in task.health.members : m.host if contains(task.health.lacking, m.name)]
  complete = [for m in task.health.members : m.host if m.serves && m.host != "" && !contains(local.lacking, m.host)]
}

phase "survey" {
  description = "Choose the member to take a snapshot of, and check that its data is complete."

  task "etcd_health" "health" { require = "none" }

  # Chosen only once: a resumed run uses the same member.
  task "etcd_snapshot_member" "member" {
    hosts = var.node == null ? cluster.members[*].name : [coalesce(var.node, localhost).name]
  }

  task "assert" "member_serves" {
    condition     = var.stale_ok || task.member.healthy
    error_message = "The member on ${local.node.name} ${contains(local.lacking, local.node.name) ? "has lost writes" : "does not serve, so its data may be stale"}. Hosts of serving members: ${join(", ", local.complete)}. Choose one with --var node=HOST, or use --var stale_ok=true."
  }
}

phase "save" {
  description = "Stream the snapshot to a file, and check every page of it."

  # A new directory gets the mode 0700. One that exists stays as it is: the member may need it.
  task "directory" "node_dir" {
    on   = local.node
    when = !var.to_controller
    path = trimsuffix(var.backup_dir, "/")
  }

  task "directory" "controller_dir" {
    on   = localhost
    when = var.to_controller
    path = trimsuffix(var.backup_dir, "/")
  }

  task "etcd_snapshot_save" "to_node" {
    on       = local.node
    when     = !var.to_controller
    endpoint = local.node.member.client_urls[0]
    path     = local.snapshot
  }

  task "etcd_snapshot_save" "to_controller" {
    when     = var.to_controller
    endpoint = local.node.member.client_urls[0]
    path     = local.snapshot
  }
}

phase "check" {
  description = "Read the snapshot again from disk, and test-restore it."

  task "etcd_snapshot_status" "node_status" {
    on   = local.node
    when = !var.to_controller
    path = local.snapshot

    postcondition {
      condition     = self.sha256 == task.to_node.sha256 && self.revision == task.to_node.revision
      error_message = "The file on disk differs from the saved snapshot: revision ${self.revision}, sha256 ${self.sha256}."
    }
  }

  task "etcd_snapshot_status" "controller_status" {
    when = var.to_controller
    path = local.snapshot

    postcondition {
      condition     = self.sha256 == task.to_controller.sha256 && self.revision == task.to_controller.revision
      error_message = "The file on disk differs from the saved snapshot: revision ${self.revision}, sha256 ${self.sha256}."
    }
  }

  task "etcd_snapshot_trial" "node_trial" {
    on   = local.node
    when = !var.to_controller && var.try
    path = local.snapshot
    etcd = var.etcd
  }

  task "etcd_snapshot_trial" "controller_trial" {
    when = var.to_controller && var.try
    path = local.snapshot
    etcd = var.etcd
  }
}

output "snapshot" {
  value       = local.snapshot
  description = "The path of the snapshot. Next to it, the file .json describes its contents and .trial.json the result of the test."
}

output "host" {
  value       = var.to_controller ? null : local.node.name
  description = "The host that has the snapshot; null for the machine that etcdplay runs on."
}

output "sha256" {
  value       = var.to_controller ? task.to_controller.sha256 : task.to_node.sha256
  description = "The SHA-256 of the whole file."
}

output "revision" {
  value       = var.to_controller ? task.to_controller.revision : task.to_node.revision
  description = "The last revision in the snapshot."
}

output "total_keys" {
  value       = var.to_controller ? task.to_controller.total_keys : task.to_node.total_keys
  description = "The number of keys at that revision."
}

output "hash_kv" {
  value       = var.to_controller ? task.controller_trial.hash_kv : task.node_trial.hash_kv
  description = "The HashKV of the etcd that ran with the snapshot; null if it was not tested."
}
