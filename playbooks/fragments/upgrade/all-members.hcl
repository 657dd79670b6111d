locals {
  hosts    = [for name, h in host : h if name != "localhost" && etcd::member_for(task.before.members, h) != null]
  members  = { for h in local.hosts : h.name => etcd::member_for(task.before.members, h) }
  left_out = [for m in task.before_health.members : m.name == "" ? m.id : m.name if m.host == ""]
}

task "assert" "none_left_out" {
  condition     = length(local.hosts) == task.before.count
  error_message = "These members are not in the inventory, and would keep their version: ${join(", ", local.left_out)}. Add them."
}
