# Delete the keys of a Patroni cluster that was shut down for good, after a backup.
playbook "retire-scope" { language = 1 }

variable "scope" {
  type        = string
  description = "The name of the Patroni cluster."
}

locals { prefix = "/service/${var.scope}/" }

task "etcd_keys" "scope" { prefix = local.prefix }

task "assert" "exists" {
  condition     = task.scope.count > 0
  error_message = "There are no keys below ${local.prefix}."
}

task "confirm" "retire" {
  message = "This deletes the ${task.scope.count} keys of the Patroni cluster ${var.scope}."
  typed   = "delete ${local.prefix}"
}

task "playbook" "backup" { source = "backup" }

# This is refused while a key has a lease, which means that Patroni is still running.
task "etcd_keys_delete" "delete" {
  prefix       = local.prefix
  confirmation = task.retire.confirmation
}

output "undo" { value = task.delete.undo }
