# Whether var.new can run the member, once it has what the inventory allows to install.
locals {
  peers         = flatten(task.before.members[*].peer_urls)
  wrong_release = etcd::why_not_join(task.settings.version, task.before_health.members[*].version)
  less_secure   = etcd::why_less_secure([var.new], task.before.members, host)
}

locals {
  preparing = {
    hosts   = [var.new]
    like    = [for name in coalesce(var.like, cluster.members[*].name) : name if name != var.new.name]
    running = task.before_health.members[*].version
  }
  gets_etcd = local.may_prepare ? length(task.host_needs.install) > 0 : false
}

include "prepare/survey" {}
include "data-parent" {}
include "join/settings" {}

task "assert" "settings_fit" {
  locked        = true
  condition     = length(task.settings.problems) == 0 || local.gets_etcd
  error_message = "On ${var.new.name}, ${join("; ", task.settings.problems)}. Correct this, or the inventory, before you add the member."
}

task "stat" "old_data" { path = "${cluster.data_dir}/member" }

# A restore, which passes a token, has stopped etcd on all hosts.
task "etcd_package" "package" {
  when = var.token == null ? task.old_data.exists : false

  postcondition {
    condition     = !self.packaged || (var.set_old_data_aside && !self.used)
    error_message = "The etcd package has started a separate cluster on ${var.new.name}. Clear it first: `etcdplay run clear-package --var hosts=${var.new.name}`."
  }
}

task "assert" "no_old_data" {
  condition     = !task.old_data.exists || var.set_old_data_aside
  error_message = "${var.new.name} has etcd data in ${cluster.on[var.new.name].data_dir}. If it belongs to an earlier member, move it aside with --var set_old_data_aside=true."
}

include "join/release" {}

# A restore brings back the members of the inventory as they were, under a new token.
task "assert" "no_less_secure" {
  when          = var.token == null || !contains(cluster.members[*].name, var.new.name)
  condition     = local.less_secure == ""
  error_message = local.less_secure
}

task "playbook" "prepare_hosts" {
  when   = local.may_prepare ? local.gets_etcd || length(task.host_needs.certificates) > 0 : false
  source = "prepare-host.hcl"
  with   = { hosts = local.preparing.hosts, like = local.preparing.like, version = task.host_needs.version }
}

include "prepare/none" {}
include "join/certificates" {}
