playbook "configure" {
  language    = 1
  version     = "1.0.0"
  description = "Change settings of etcd on all members, one at a time, the leader last. If a member does not come back, its old settings are restored and the run stops."
}

headline {
  text          = "change the settings of ${length(plan.hosts)} of ${task.before.count} members, one at a time"
  way_back      = "run configure with the old values, which the plan shows"
  nothing_to_do = "the members have these settings already"
}

variable "set" {
  type        = map(string)
  default     = {}
  description = "The settings: flags of etcd and their values, such as quota-backend-bytes=8GiB,pre-vote=true. An empty value removes a setting. They take precedence over the settings in the inventory, which are always applied."
}

include "restart/options" {}

locals {
  # Names can also be those of a command line or of variables: --quota-backend-bytes, ETCD_QUOTA_BACKEND_BYTES.
  given = {
    for name, value in var.set :
    trimprefix(trimprefix(trimprefix(replace(lower(name), "_", "-"), "etcd-"), "-"), "-") => value
  }
  settings = { for h in local.hosts : h.name => merge(cluster.settings[h.name], local.given) }
  named    = var.members == null ? cluster.members : var.members
  mended   = [for h in local.named : h if task.mend[h.name].restart]

  # kubeadm has one list for all nodes.
  extra_args = merge({}, [for name, r in task.configure : r.extra_args]...)

  # What to do if only one member is down, and its host is known.
  one_is_down     = length(local.down) == 1 && alltrue([for m in local.down : m.host != ""])
  one_down_advice = !local.one_is_down ? "" : " To configure only the member that is down: `etcdplay run configure-member --var member=${join("", local.down[*].host)} --var set=NAME=VALUE`."
}

phase "mend" {
  description = "Start the members that are down because of these settings. This needs no quorum."

  task "etcd_configure" "mend" {
    on_all       = local.named
    settings     = merge(cluster.settings[target.name], local.given)
    only_to_mend = true
  }

  task "playbook" "start_mended" {
    when   = length(local.mended) > 0
    source = "start-member.hcl"
    with   = { hosts = local.mended, health_timeout = var.health_timeout }
  }
}

phase "survey" {
  description = "Check that every member is healthy."
  on_all      = local.hosts

  include "restart/all-members" {}

  task "assert" "has_settings" {
    condition     = anytrue([for name, s in local.settings : length(s) > 0])
    error_message = "There is no setting to change. Name one: --var set=quota-backend-bytes=8GiB. Or write settings = { ... } into the cluster block of the inventory."
  }

  # An alarm does not matter: a higher quota is one fix for NOSPACE.
  task "assert" "all_serve" {
    locked        = true
    condition     = length(local.down) == 0
    error_message = "Nothing was changed, because not every member is healthy: ${join("; ", task.before_health.problems)}.${local.one_down_advice}"
  }

  # Also proves that every host is reachable.
  task "etcd_settings" "installed" {}

  task "assert" "no_manager" {
    condition     = alltrue([for name, s in task.installed : s.manager == ""])
    error_message = "Another program runs etcd, and only it may change the settings: ${join(", ", [for name, s in task.installed : "${s.manager} on ${name}" if s.manager != ""])}. Write them into its configuration: extraArgs of etcd for kubeadm, etcd-arg for k3s and RKE2."
  }

  # A member that could not start with its current files would not come back with them either.
  task "etcd_flags" "flags" {}

  include "restart/certificates" {}
}

phase "configure" {
  description = "Configure one member at a time; each must be healthy again before the next."

  task "playbook" "configure" {
    for_each = local.order
    source   = "configure-member.hcl"
    with = {
      member         = each.value
      set            = local.settings[each.value.name]
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

output "changed" {
  value       = [for name, r in task.configure : name if r.changed]
  description = "The hosts whose files had to be changed."
}

output "kubeadm" {
  value       = length(local.extra_args) == 0 ? null : etcd::kubeadm_advice(local.extra_args)
  description = "How to keep the settings across kubeadm upgrade; null without kubeadm."
}
