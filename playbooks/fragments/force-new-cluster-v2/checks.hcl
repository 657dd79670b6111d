# Whether the quorum is lost, and whether var.survivor has the latest data.
locals {
  self      = etcd::member_for(task.before.members, var.survivor)
  reachable = concat([var.survivor], local.others)
  own       = task.logs[var.survivor.name]
  ahead     = etcd::longer_logs(task.logs, local.own)
}

task "assert" "is_member" {
  locked        = true
  condition     = local.self != null
  error_message = "The member list of ${var.survivor.name} does not contain its own peer URL. A removed member cannot continue alone. Choose another survivor."
}

task "assert" "is_voter" {
  locked        = true
  condition     = !local.self.learner
  error_message = "${var.survivor.name} is a learner. A member without a vote cannot continue alone. Choose another survivor."
}

task "assert" "quorum_is_lost" {
  locked        = true
  condition     = !task.before_health.quorum || var.even_if_healthy
  error_message = "The cluster has a quorum (Q12): it is served by ${join(", ", task.before_health.healthy)}. Replace single members instead: data that is not on ${var.survivor.name} would be lost. To continue anyway, use --var even_if_healthy=true."
}

task "etcd_settings" "settings" { on_all = local.reachable }
include "prepare/none" {}
include "recovery/settings-fit" {}

# An environment variable forces the new cluster, and a configuration file overrides it.
task "assert" "settings_count" {
  locked        = true
  condition     = task.settings[var.survivor.name].config_file == ""
  error_message = "On ${var.survivor.name}, etcd reads a configuration file (${task.settings[var.survivor.name].config_file}) and ignores environment variables, including the one that forces a new cluster. Choose another survivor, or first move its settings to variables or flags."
}

# This also proves, before the first change, that every host not listed as lost is reachable.
task "etcd2_data" "logs" { on_each = local.reachable }

task "assert" "has_data" {
  locked        = true
  condition     = local.own.exists && local.own.index > 0
  error_message = "${cluster.on[var.survivor.name].data_dir} on ${var.survivor.name} has no WAL of a member. etcd would silently create an empty cluster."
}

task "assert" "is_whole" {
  locked        = true
  condition     = local.own.damage == ""
  error_message = "The WAL of ${var.survivor.name} is damaged: ${local.own.damage}. Choose another survivor."
}

task "assert" "goes_furthest" {
  condition     = length(local.ahead) == 0 || var.even_if_behind
  error_message = "The WAL on ${join(", ", local.ahead)} is longer (Q13) than on ${var.survivor.name}, where it ends at term ${local.own.term}, index ${local.own.index}. Choose the member with the longest WAL as survivor, or use --var even_if_behind=true."
}

# Members that do not answer do not prove that the quorum is lost. This also checks their hosts, and fails if
# the state is unclear.
task "etcd_remains" "left" {
  when             = !var.even_if_healthy
  lost             = var.lost[*].name
  lost_members     = var.lost_members
  frozen_may_serve = true
}

task "assert" "nobody_serves" {
  locked        = true
  when          = !var.even_if_healthy
  condition     = !task.left.quorum
  error_message = "The cluster has a quorum (Q12): it is served by ${join(", ", task.left.serving)}."
}

task "etcd2_proxies" "proxies" { on_each = concat(local.reachable, var.proxy_hosts) }
