playbook "backup" {
  language    = 1
  version     = "1.0.0"
  description = "Take a snapshot of a healthy member, test-restore it with a real etcd, and store it in the backup destinations that the inventory names. Old backups are removed."
}

headline { text = "take a snapshot, and store it in ${join(", ", local.places[*].name)}${local.accepting}" }

variable "node" {
  type        = host
  default     = null
  description = "The member to take the snapshot of, if it is healthy. Default: one that is not the leader."
}

variable "dir" {
  type        = string
  default     = null
  description = "The directory on this machine for the snapshot, until it is stored. It needs free space for three snapshots. Default: a directory that etcdplay manages."
}

variable "accept_loss" {
  type        = string
  default     = null
  description = "If the cluster has lost writes that you do not want back: the time that `etcdplay check` prints for that loss. Without it, a backup accepts no loss."
}

locals {
  accepting = var.accept_loss == null ? "" : "; accept any loss of writes up to ${coalesce(var.accept_loss, "-")}"

  # The destinations that ask for the Kubernetes files and got none, and why the hosts provided none.
  files_problems = { for name, r in task.store : name => coalesce(r.files_problem, "") if r.status == "ok" }
  lack_files     = [for name, why in local.files_problems : name if why != "" && !task.store[name].has_files]
  files_problem  = join("; ", distinct(compact(values(local.files_problems))))
  lacks          = [for text in compact([task.save.warning]) : "WARNING: ${text}."]
  unverified     = [for text in compact([task.trial.warning]) : "WARNING: the backup is not verified. ${text}"]
}

phase "snapshot" {
  description = "Save a snapshot to this machine, check every page of it, and test-restore it."

  # Fails if no member answers.
  task "etcd_health" "health" { require = "none" }

  include "backup-places" {}
  task "etcd_backup_begin" "begin" { dir = var.dir }

  # If the member fails, the snapshot is taken from the next member.
  task "etcd_snapshot_save" "save" {
    path   = task.begin.snapshot
    prefer = var.node == null ? null : var.node.name
  }

  # On a member's host without enough memory, an unverified backup is better than none.
  task "etcd_snapshot_trial" "trial" {
    path     = task.begin.snapshot
    optional = true
  }
}

phase "store" {
  description = "Store the backup in each destination, and remove old backups where that succeeded."

  task "etcd_backup_store" "store" {
    for_each    = local.places
    keep_going  = true
    on          = each.value.host == "" ? localhost : host[each.value.host]
    place       = each.key
    snapshot    = task.begin.snapshot
    accept_loss = var.accept_loss
  }

  always {
    task "etcd_backup_prune" "prune" {
      for_each   = local.places
      keep_going = true
      when       = task.store[each.key].status == "ok" && !contains(local.lack_files, each.key)
      on         = each.value.host == "" ? localhost : host[each.value.host]
      place      = each.key
      stored     = run.id
    }
  }
}

phase "finish" {
  description = "Remove the snapshot from this machine."

  task "etcd_backup_done" "done" { dir = var.dir }

  task "assert" "has_files" {
    condition     = length(local.lack_files) == 0
    error_message = "The snapshot is stored in ${join(", ", local.lack_files)}, but without the Kubernetes files, so no older backup was removed there. No host provided the files: ${local.files_problem}. Take a new backup when they can be read, or remove kubernetes_files from the inventory."
  }
}

output "name" {
  value       = run.id
  description = "The name of the backup. To restore it: etcdplay run restore-v3 --var snapshot=NAME."
}

output "places" {
  value       = local.places[*].name
  description = "The destinations that have the backup."
}

output "revision" {
  value       = task.save.revision
  description = "The last revision in the backup."
}

output "total_keys" {
  value       = task.save.total_keys
  description = "The number of keys at that revision."
}

output "verified" {
  value       = alltrue([for r in task.store : r.tried if r.status == "ok"])
  description = "Whether the backup has passed a test restore."
}

output "warnings" {
  value = distinct(concat(local.lacks, local.unverified, [
    for name, r in task.store : "WARNING: ${r.warning}. If the keys were deleted by mistake: `etcdplay plan restore-keys --cluster ${cluster.name} --var prefix=`" if r.warning != "" && r.warning != null
  ]))
  description = "A warning if the backup is not verified, is empty, is much smaller than the one before it, or lacks v2 keys."
}

output "rebuild" {
  value = (
    local.files_problem != "" ? "WARNING: the backup lacks the Kubernetes files of ${local.files_problem}." :
    !task.save.kubernetes || anytrue([for r in task.store : r.has_files == true]) ? null :
    "A rebuild of lost Kubernetes nodes also needs /etc/kubernetes/pki and the encryption configuration that the API server's manifest names (with k3s and RKE2, the server token). This backup does not have them: keep them elsewhere, or write kubernetes_files = true in a backup block that has recipients."
  )
  description = "What else a rebuild of a Kubernetes control plane needs; null if the backup has it, or is not of a Kubernetes cluster."
}

output "removed" {
  value       = { for name, r in task.prune : name => r.removed }
  description = "The old backups that were removed, by destination."
}
