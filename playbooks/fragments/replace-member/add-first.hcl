# For copies of earlier releases. The current replace-member.hcl has these blocks itself.
variable "even_if_healthy" {
  default     = false
  description = "Replace the member even if it is healthy."
}

variable "add_first" {
  type        = bool
  default     = null
  description = "If all members are healthy and the replacement is another host, remove the old member only when the new one votes. Default: true, unless a site playbook adds, changes or drops tasks."
}

include "replace-member/order" {}

phase "leave" {
  description = "Remove the old member, now that the new one votes."
  when        = local.adds_first

  task "playbook" "old_last" {
    source = "leave-member.hcl"
    with = {
      id             = local.old.id
      endpoints      = local.new_endpoints
      health_timeout = var.health_timeout
      keep_tolerance = etcd::tolerance(task.before.count)
    }
  }
}
