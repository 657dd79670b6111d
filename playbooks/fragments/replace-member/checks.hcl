# Whether the member has to be replaced, and whether local.target can run the new one.
locals {
  # Members are compared by ID, since two of them can have the same name.
  voters         = [for m in task.before_health.members : m.id if !m.learner]
  serving        = [for m in task.before_health.members : m.id if m.serves]
  peers          = flatten(local.others[*].member.peer_urls)
  other_versions = [for m in task.before_health.members : m.version if m.id != local.old.id]
  wrong_release  = etcd::why_not_join(task.settings.version, local.other_versions)
  less_secure    = etcd::why_less_secure([local.target], task.before.members, host)

  # For the messages of the survey.
  health_of_failed = length(task.before_health.problems) == 0 ? "is healthy" : "serves. Problems of the cluster: ${join("; ", task.before_health.problems)}"
  quorum_advice    = task.before_health.quorum ? " yet. Start the other members first" : ": no quorum serves at the moment. Wait a moment, or start members again. Only if too many are permanently lost, use restore-v3, or recover-quorum-v3 if there is no snapshot"
}

task "assert" "is_member" {
  condition     = local.old != null
  error_message = "No member of the running cluster has the peer URL of ${var.failed.name}. If it was removed before, add a new member: `etcdplay run scale --var new=${local.target.name}`."
}

task "assert" "replacement_is_free" {
  locked        = true
  condition     = local.reused || etcd::member_for(task.before.members, local.target) == null
  error_message = "${local.target.name} is a member already. To remove only the old member: `etcdplay run move-cluster --var from=${var.failed.name} --var to=${local.target.name}`."
}

task "assert" "has_failed" {
  condition     = !contains(local.serving, local.old.id) || local.old.learner || var.even_if_healthy
  error_message = "${var.failed.name} ${local.health_of_failed}. To replace it anyway, use --var even_if_healthy=true."
}

task "assert" "lets_us_ask" {
  condition     = !contains(task.before_health.refused, local.old.name) || var.even_if_healthy
  error_message = "Cannot determine whether ${var.failed.name} has failed: it answers, but refuses the certificate or credentials (`etcdplay check` shows why). Correct these, or use --var even_if_healthy=true to replace it anyway."
}

task "assert" "extension_fits_order" {
  condition     = !local.can_add_first || !(contains(run.relied_on, "task.old") || contains(run.relied_on, "phase.remove"))
  error_message = "Your extension changes the task old, or has a step that follows it. But ${var.failed.name} is healthy, so that task is skipped, and the member is removed last. Move a condition to the task before, and a step behind task.proof. To remove the member first, use --var add_first=false."
}

task "assert" "quorum_without_it" {
  locked        = true
  condition     = etcd::without(task.before_health.members, [local.old.id]).may_stop || local.can_add_first
  error_message = "Without ${var.failed.name}, the serving members are not a majority of ${length(local.voters)} (Q1), so it cannot be replaced${local.quorum_advice}. Problems: ${join("; ", task.before_health.problems)}."
}

task "stat" "data" {
  description = "The host of the new member must be reachable before anything is changed. If its machine is lost, use another host with --var replacement=HOST."

  path = "${cluster.data_dir}/member"
}

include "data-parent" {}

task "assert" "no_foreign_data" {
  condition     = local.reused || !task.data.exists || var.set_old_data_aside
  error_message = "${local.target.name} has data of another member in ${cluster.on[local.target.name].data_dir}. To move it aside, use --var set_old_data_aside=true."
}

locals {
  preparing = {
    hosts   = [local.target]
    like    = length(local.others) > 0 ? local.others[*].name : [var.failed.name]
    running = local.other_versions
  }
  version_to_install = task.host_needs.version
}

include "prepare/needs" {}
include "join/settings" {}

task "assert" "settings_count" {
  locked        = true
  condition     = task.settings.manager == ""
  error_message = "On ${local.target.name}, ${task.settings.manager} runs etcd and writes its settings: ${join("; ", task.settings.problems)}."
}

task "assert" "settings_fit" {
  locked        = true
  condition     = length(task.settings.problems) == 0 || length(local.lacking_etcd) > 0
  error_message = "On ${local.target.name}, ${join("; ", task.settings.problems)}. Correct this, or the inventory, before you replace the member."
}

include "join/release" {}
include "join/no-less-secure" {}
include "join/certificates" {}
