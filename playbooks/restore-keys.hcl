# Bring back deleted keys, while the cluster serves.
#
# 1. Read the keys as they were, and compare the cluster with them.
# 2. Ask, if keys that exist would be overwritten, or if the values may not fit this cluster.
# 3. Write each key, unless a client has changed it since step 1.
playbook "restore-keys" {
  language    = 1
  version     = "1.0.0"
  description = "Bring back deleted keys from the cluster's history or a backup, while the cluster serves."
}

headline {
  text          = task.compare.summary
  nothing_to_do = task.compare.summary
}

variable "prefix" {
  type        = string
  description = "The key prefix, such as /service/. * stands for any text, as in /registry/*/shop/, and alone for all keys."
}

variable "exact" {
  default     = false
  description = "Take prefix as the whole name of one key. For several keys, put each name in double quotes, with a space between them."
}

variable "from" {
  type        = string
  source      = "keys"
  default     = null
  description = "A revision of the cluster, or deletion@REVISION from `etcdplay keys deleted`. Or a backup: latest, a name from `etcdplay backups`, or a time such as 2026-12-24. Or the path of a snapshot, a data directory or an export, or HOST:/PATH. A backup or a path may end with @REVISION. Default: the only deletion or backup that has missing keys; if there are several, you choose."
}

variable "at" {
  type        = string
  source      = "moment"
  default     = null
  description = "A moment of a continuous backup, instead of from: latest for the last recorded revision, a revision, or a time such as 2026-12-24T14:05:00Z or '10 minutes ago'."
}

variable "overwrite" {
  default     = false
  description = "Also restore the keys that have another value now. This needs a typed confirmation."
}

locals {
  # A sandbox has no backups, so rehearse builds the snapshot of the moment first, and passes its path as at.
  is_built = run.rehearsal && var.from == null && startswith(coalesce(var.at, "latest"), "/")
}

phase "restore" {
  description = "Compare the keys, and put them back."

  task "etcd_keys_compare" "compare" {
    prefix    = var.prefix
    exact     = var.exact
    from      = local.is_built ? var.at : var.from
    at        = local.is_built ? null : var.at
    overwrite = var.overwrite
  }

  task "confirm" "overwrite" {
    when    = task.compare.answer != ""
    message = "This will ${task.compare.summary}. The current values are lost."
    typed   = task.compare.answer
  }

  task "confirm" "other_cluster" {
    when    = task.compare.other_cluster != ""
    message = task.compare.other_cluster
    typed   = "write keys of another cluster"
  }

  task "confirm" "unused_encryption" {
    when    = task.compare.unused_encryption != ""
    message = task.compare.unused_encryption
    typed   = "the API servers can decrypt them"
  }

  task "confirm" "hash_mismatch" {
    when    = task.compare.hash_mismatch != ""
    message = task.compare.hash_mismatch
    typed   = "write unverified values"
  }

  task "etcd_keys_restore" "write" {
    comparison              = task.compare.comparison
    overwrite               = task.compare.answer != ""
    allow_other_cluster     = task.compare.other_cluster != ""
    allow_unused_encryption = task.compare.unused_encryption != ""
    allow_hash_mismatch     = task.compare.hash_mismatch != ""
  }
}

output "source" {
  value       = task.compare.source
  description = "Where the values are from."
}

output "restored" {
  value       = task.write.restored
  description = "The number of keys that were restored."
}

output "newer" {
  value       = task.write.newer
  description = "The number of keys that were skipped because a client has changed them since the plan."
}

output "record" {
  value       = task.write.record
  description = "The file that names the keys that were written; empty if none was."
}

output "undo" {
  value       = task.write.undo
  description = "How to undo the run; empty if no key was written."
}
