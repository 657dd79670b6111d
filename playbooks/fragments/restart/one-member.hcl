# Checks that the cluster can do without the member of var.member, which is local.own.
variable "member" {
  type        = host
  description = "The host to work on. Its member may be unhealthy; all others must be healthy."
}

locals { own = etcd::member_for(task.before.members, var.member) }

task "etcd_members" "before" {}

task "assert" "is_member" {
  condition     = local.own != null
  error_message = "No member of the running cluster has the peer URL of ${var.member.name}."
}

# A member that has just been restarted may need a moment until it serves.
task "etcd_health" "before_health" {
  timeout = var.health_timeout

  retry { until = alltrue([for m in self.members : m.serves if !m.learner && m.id != local.own.id]) }
}

# An alarm does not matter here: a full database is a common reason for a restart with a higher quota.
task "assert" "others_serve" {
  locked        = true
  condition     = alltrue([for m in task.before_health.members : m.serves if !m.learner && m.id != local.own.id])
  error_message = "Members other than ${var.member.name} are not serving: ${join("; ", task.before_health.problems)}. Nothing was changed on ${var.member.name}. Correct this first."
}
