playbook "purge" {
  language    = 1
  version     = "1.0.0"
  description = "Permanently remove old data that a run has moved aside, with a plan that can be approved. The command etcdplay purge prints the variable to pass."
}

variable "old" {
  type        = list(string)
  description = "The directories, each as HOST:PATH. Their names have the ID of the run that has moved them."

  validation {
    condition = length(var.old) > 0 && alltrue([
      for o in var.old : can(regex("^[^:]+:/(.*/)?([^/]*[0-9]{8}T[0-9]{6}Z-[0-9a-f]{4}[^/]*|\\.etcdplay-[^/]+\\.tmp)$", o))
    ])
    error_message = "Each entry must be HOST:PATH, with the ID of a run in the last part of the path. etcdplay purge RUN lists them."
  }
}

locals { problems = concat(task.health.problems, [for name in task.health.learners : "${name} is a learner"]) }

phase "survey" {
  description = "Check that the old data is no longer needed."

  task "etcd_health" "health" {}

  task "assert" "all_healthy" {
    locked        = true
    condition     = task.health.ok && length(task.health.learners) == 0
    error_message = "The cluster is not fully healthy, so the old data may still be needed: ${join("; ", local.problems)}."
  }
}

phase "remove" {
  description = "Remove the old data."

  task "remove" "old" {
    for_each  = { for o in distinct(var.old) : o => regex("^([^:]+):(.*)$", o) }
    on        = host[each.value[0]]
    path      = each.value[1]
    recursive = true
  }
}
