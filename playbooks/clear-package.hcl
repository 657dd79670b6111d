playbook "clear-package" {
  language    = 1
  version     = "1.0.0"
  description = "Stop the single-member cluster that an etcd package creates when it is installed, and move its data away. A cluster that was used is refused."
}

headline {
  text          = "stop the unused cluster of the etcd package on ${join(", ", var.hosts[*].name)}"
  way_back      = "its data is set aside, not deleted"
  nothing_to_do = "these hosts have no unused cluster of a package"
}

variable "hosts" {
  type        = list(host)
  description = "The hosts that the package was installed on."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host: --var hosts=node1,node2."
  }
}

locals {
  # Why a host is refused.
  refused = [
    for name, r in task.found : "${name}: ${r.ready ? "no member and no data found" : join("; ", r.why)}."
    if !r.untouched
  ]
}

phase "survey" {
  description = "Check that the cluster was never used."

  task "etcd_host" "found" {
    on_all             = var.hosts
    listen_peer_urls   = target.member.listen_peer_urls
    listen_client_urls = target.member.listen_client_urls
  }

  task "assert" "unused" {
    locked        = true
    condition     = alltrue([for name, r in task.found : r.untouched])
    error_message = "Not the unused cluster of a package, or this cannot be determined: ${join(" ", local.refused)} clear-package accepts only a cluster that is running, has one member that advertises localhost, and has no keys, users or leases."
  }
}

phase "clear" {
  description = "Stop the cluster, and keep its data."
  on_each     = var.hosts

  task "systemd_unit" "stop" {
    state          = "stopped"
    allow_downtime = true
  }

  task "move" "data" {
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.package-${run.id}"
    missing_ok = true
  }
}

output "moved_to" {
  value       = { for name, r in task.data : name => r.to }
  description = "The directory that the data of each host was moved to."
}
