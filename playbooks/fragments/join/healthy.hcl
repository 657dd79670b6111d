# Checks that the cluster at local.endpoints can take the host var.new.
locals {
  quorum_advice = task.before_health.quorum ? "" : ". Wait a moment, or start members again; only if too many are permanently lost, restore the cluster from a snapshot"
}

task "etcd_members" "before" { endpoints = local.endpoints }

# A member that has just joined may not have published its name and client URLs yet. An alarm does not end by itself.
task "etcd_health" "before_health" {
  endpoints = local.endpoints
  timeout   = var.health_timeout

  retry { until = self.ok || length(self.alarms) > 0 }
}

task "assert" "all_healthy" {
  locked        = true
  condition     = task.before_health.ok
  error_message = "Not healthy: ${join("; ", task.before_health.problems)}. Members can only be added to a healthy cluster (Q9)${local.quorum_advice}."
}

task "assert" "not_a_member" {
  condition     = etcd::member_for(task.before.members, var.new) == null
  error_message = "${var.new.name} is already a member (it has the same peer URL)."
}

output "inventory_members" {
  value = etcd::inventory_members(cluster.members[*].name, concat(task.before_health.members[*].host, [var.new.name]))
}
