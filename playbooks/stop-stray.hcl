playbook "stop-stray" {
  language    = 1
  version     = "1.0.0"
  description = "Stop etcd permanently on hosts that are not members, such as a removed machine that came back, and set its data aside."
}

headline {
  text          = "stop etcd permanently on ${join(", ", var.hosts[*].name)}, outside of the cluster${length(local.in_use) == 0 ? "" : ", where another cluster serves keys"}"
  way_back      = "its data is set aside, not deleted"
  nothing_to_do = "etcd is masked on these hosts, and has no data there"
}

variable "hosts" {
  type        = list(host)
  description = "Hosts of the inventory with the etcd of a removed member, or of an old or another cluster."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host: --var hosts=node1,node2."
  }
}

locals {
  members = [for name, s in task.found : name if s.listed]

  # A member list without a quorum may be out of date, so then the inventory has to agree. Without any list, the data
  # has to be of another cluster than the inventory's.
  doubtful = [
    for name, s in task.found : name
    if !s.quorum && (contains(cluster.members[*].name, name) || !s.answers && !s.foreign)
  ]

  in_use   = [for name, s in task.stray : name if s.in_use && !s.replaced]
  clusters = sort(distinct([for name in local.in_use : task.found[name].cluster_id]))
  contents = distinct([
    for name in local.in_use :
    "Cluster ${task.found[name].cluster_id} serves ${task.stray[name].contents}${length(task.stray[name].members) == 0 ? "" : ", with the members ${join(", ", task.stray[name].members)}"}."
  ])
}

phase "survey" {
  description = "Check that the hosts are not members."
  on_all      = var.hosts

  task "etcd_service" "found" {}

  task "assert" "not_members" {
    locked        = true
    condition     = length(local.members) == 0
    error_message = "Nothing was stopped, because the cluster has a member on ${join(", ", local.members)}. To take a member out, use remove-member. To give it new data, use replace-member."
  }

  task "assert" "known_strays" {
    locked        = true
    condition     = length(local.doubtful) == 0
    error_message = "Cannot determine whether the cluster has a member on ${join(", ", local.doubtful)}, because it has no quorum. Nothing was stopped. Bring the quorum back first: `etcdplay check` shows how."
  }

  include "data-parent" {}
  task "etcd_settings" "settings" { moves_log = true }
  task "etcd_stray" "stray" {}
}

phase "ask" {
  description = "Ask before a cluster is stopped that clients may be using."
  when        = length(local.in_use) > 0

  task "confirm" "sure" {
    message = "${join(" ", local.contents)} Its clients lose access to this data on ${join(", ", local.in_use)}. If the inventory has the wrong cluster, stop here, and correct its id."
    typed   = "stop cluster ${join(",", local.clusters)}"
  }
}

phase "keep" {
  description = "Stop etcd, keep it from starting again, and keep its data."
  on_all      = var.hosts

  # If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
  # parent of the data directory that way.
  task "directory" "own_above_data" {
    when  = task.above_data[target.name].of_package
    path  = local.above
    mode  = "0755"
    owner = "root"
    group = "root"
  }

  # Masked, so that a reboot does not start it again.
  task "systemd_unit" "stop_stray" {
    state          = "masked"
    allow_downtime = !task.found[target.name].quorum
  }

  # The data is kept, never deleted.
  task "move" "stray_data" {
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.stray-${run.id}"
    missing_ok = true
  }

  # A WAL inside the data directory has been moved with it.
  task "move" "stray_log" {
    when       = task.settings[target.name].wal_dir != ""
    from       = task.settings[target.name].wal_dir
    to         = "${task.settings[target.name].wal_dir}.stray-${run.id}"
    missing_ok = true
  }
}

output "moved_to" {
  value       = { for name, r in task.stray_data : name => r.to if r.moved }
  description = "The directory that the data of each host was moved to."
}
