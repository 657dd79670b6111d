playbook "disarm-alarm" {
  language    = 1
  version     = "1.0.0"
  description = "Make a cluster accept writes again after the cause of an alarm is gone."
}

headline {
  text          = "disarm the alarm ${var.alarm}"
  nothing_to_do = "the cluster has no alarm ${var.alarm}"
}

variable "alarm" {
  type        = string
  description = "NOSPACE, which is disarmed only if every database is below its quota, or CORRUPT, which is disarmed only if all voters have the same data."

  validation {
    condition     = contains(["NOSPACE", "CORRUPT"], var.alarm)
    error_message = "etcd has no alarm ${var.alarm}. Use NOSPACE or CORRUPT."
  }
}

locals {
  raised = anytrue([for a in task.alarms.alarms : endswith(a, ": ${var.alarm}")])
  full   = [for m in task.space.members : m.name if m.quota > 0 && m.size >= 0.99 * m.quota]
}

phase "survey" {
  description = "Check that the cause of the alarm is gone."

  task "etcd_health" "alarms" {
    require = "quorum"
    hash    = var.alarm == "CORRUPT"
  }

  task "etcd_space" "space" {}

  task "assert" "room_is_left" {
    condition     = var.alarm != "NOSPACE" || !local.raised || length(local.full) == 0
    error_message = "The database is as large as its quota on ${join(", ", local.full)}, so the next write would raise the alarm again. Free some space with `etcdplay run free-space`."
  }

  task "assert" "data_is_equal" {
    condition     = !local.raised || coalesce(task.alarms.hash_equal, true)
    error_message = "The alarm stays, because the voters are not known to have the same data: ${join("; ", task.alarms.problems)}."
  }
}

phase "disarm" {
  description = "Disarm the alarm, and verify that a write is accepted."

  # Checks the cause again.
  task "etcd_disarm" "end_alarm" { kind = var.alarm }
}

output "disarmed" {
  value       = task.end_alarm.disarmed
  description = "The alarms that were disarmed, each with the member that had raised it."
}
