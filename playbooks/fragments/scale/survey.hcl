# Whether the cluster can grow, and whether all of var.new can run a member.
locals {
  unfit = flatten([
    for name, s in task.settings : [for p in s.problems : "On ${name}, ${p}"] if !contains(local.lacking_etcd, name)
  ])
  bad_certificates = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])
  less_secure      = etcd::why_less_secure(var.new, task.before.members, host)
  wrong_releases = {
    for name, s in task.settings : name => etcd::why_not_join(s.version, task.before_health.members[*].version)
  }

  # set_old_data_aside does not give up a package's cluster that was used.
  packaged = [for name, p in task.package : name if p.packaged == true && (p.used == true || !var.set_old_data_aside)]

  # For the messages of the survey.
  not_serving      = [for m in task.before_health.members : m.name == "" ? m.id : m.name if !m.serves]
  learner_commands = etcd::learner_commands(task.before_health.members)
}

task "assert" "has_quorum" {
  locked        = true
  condition     = task.before_health.quorum
  error_message = "The cluster has no quorum (Q1), so no member can be added or removed. Not serving: ${join(", ", local.not_serving)}. Wait a moment, or start members again. Only if too many are permanently lost, use restore-v3, or recover-quorum-v3 if there is no snapshot."
}

task "assert" "all_healthy" {
  locked        = true
  condition     = task.before_health.ok
  error_message = "Not healthy: ${join("; ", task.before_health.problems)}. Members can only be added to a healthy cluster (Q9)."
}

task "assert" "none_is_learner" {
  locked        = true
  condition     = length(task.before_health.learners) == 0
  error_message = "These members were added earlier and are still learners (Q2): ${join(", ", task.before_health.learners)}. First promote or remove them: ${join("; ", local.learner_commands)}."
}

task "assert" "none_is_member" {
  condition     = alltrue([for h in var.new : etcd::member_for(task.before.members, h) == null])
  error_message = "These hosts are already members (same peer URLs): ${join(", ", [for h in var.new : h.name if etcd::member_for(task.before.members, h) != null])}."
}

task "assert" "no_less_safe" {
  locked        = true
  condition     = local.size != 2 || var.allow_two
  error_message = "A cluster of ${local.size} members is less safe than one of ${task.before.count}: it stops if either member fails. Add two hosts, or use --var allow_two=true."
}

include "most-members" {}

# This also proves, before the first change, that every new host is reachable.
task "stat" "old_data" { path = "${cluster.data_dir}/member" }

task "etcd_package" "package" { when = task.old_data[target.name].exists }

task "assert" "no_package_cluster" {
  when          = length(local.packaged) > 0
  condition     = length(local.packaged) == 0
  error_message = "The etcd package has started a separate cluster on ${join(", ", local.packaged)}. Clear it first: `etcdplay run clear-package --var hosts=${join(",", local.packaged)}`."
}

task "assert" "no_old_data" {
  condition     = var.set_old_data_aside || !anytrue([for name, r in task.old_data : r.exists])
  error_message = "${cluster.data_dir} has etcd data on ${join(", ", [for name, r in task.old_data : name if r.exists])}. If it belongs to earlier members, move it aside with --var set_old_data_aside=true."
}

locals {
  preparing = {
    hosts   = var.new
    like    = cluster.members[*].name
    running = task.before_health.members[*].version
  }
  version_to_install = task.host_needs.version
}

include "prepare/needs" {}

# join-member checks this too, but for each host only after the one before it has joined.
include "join/settings" {}

task "assert" "settings_fit" {
  locked        = true
  condition     = length(local.unfit) == 0
  error_message = "${join(". ", local.unfit)}. Correct this, or the inventory, before you add the member."
}

task "assert" "release_joins" {
  condition     = alltrue([for name, why in local.wrong_releases : why == ""])
  error_message = join(" ", [for name, why in local.wrong_releases : "${name} has ${why}: `etcdplay run match-version --var hosts=${name}`." if why != ""])
}

include "join/no-less-secure" {}

# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
task "etcd_certificates" "certificates" {
  on_each = [for h in var.new : h if !contains(local.lacking_certificates, h.name)]
  member  = target.member
  peers   = flatten(task.before.members[*].peer_urls)
}

task "assert" "certificates_fit" {
  condition     = alltrue([for name, r in task.certificates : r.ok])
  error_message = "The certificates do not allow these hosts to join: ${join("; ", local.bad_certificates)}. Install new ones from your CA: `etcdplay run first-certificates --var hosts=${join(",", [for name, r in task.certificates : name if !r.ok])} --var ca_file=ca.pem --var ca_key_file=ca-key.pem`. With a certificates block in the inventory, missing ones are installed for you."
}
