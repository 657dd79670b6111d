playbook "clear-package" {
  language    = 1
  version     = "1.0.0"
  description = "Stop the single-member cluster that an etcd package creates when it is installed, and move its data away. A cluster that was used is refused, unless you give it up."
}

headline {
  text          = "stop the ${length(local.given_up) == 0 ? "unused " : ""}cluster of the etcd package on ${join(", ", var.hosts[*].name)}"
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

variable "give_up" {
  default     = false
  description = "Also clear a single-member cluster that was used. A snapshot of it is saved on its host first, and you have to type a confirmation."
}

variable "backup_dir" {
  default     = "/var/lib/etcd_backup"
  description = "With give_up: the directory on each host for the snapshot."
}

locals {
  unused   = [for name, p in task.package : name if !p.used && (p.packaged || task.found[name].untouched)]
  given_up = [for name, p in task.package : name if var.give_up && p.alone && !contains(local.unused, name)]
  contents = [for name in local.given_up : "${name} has ${task.package[name].contents}."]

  # Why a host is refused.
  refused = [
    for name, r in task.found : (
      task.package[name].alone ? "${name}: it has ${task.package[name].contents}. ${local.give_up_advice}" :
      "${name}: ${r.ready ? "no member and no data found" : join("; ", r.why)}."
    ) if !contains(concat(local.unused, local.given_up), name) && (task.package[name].alone || !r.untouched)
  ]
  give_up_advice = "To save a snapshot and give that cluster up, add --var give_up=true."
}

phase "survey" {
  description = "Check that the cluster was never used."

  task "etcd_package" "package" { on_all = var.hosts }

  task "etcd_host" "found" {
    on_all             = var.hosts
    listen_peer_urls   = target.member.listen_peer_urls
    listen_client_urls = target.member.listen_client_urls
  }

  task "assert" "unused" {
    locked        = true
    condition     = length(local.refused) == 0
    error_message = "Not the unused cluster of a package, or this cannot be determined: ${join(" ", local.refused)} clear-package accepts only a cluster that is running, has one member that advertises localhost, and has no keys, users or leases."
  }
}

phase "give_up" {
  description = "Ask, and save a snapshot of each cluster that was used."
  when        = length(local.given_up) > 0
  on_each     = [for name in local.given_up : host[name]]

  task "confirm" "sure" {
    message = "${join(" ", local.contents)} Clients lose this data. A snapshot is saved in ${var.backup_dir} on each host."
    typed   = "give up ${join(",", local.given_up)}"
  }

  task "directory" "backup_dir" { path = trimsuffix(var.backup_dir, "/") }

  task "etcd_snapshot_save" "save" {
    on_each  = [for name in local.given_up : host[name]]
    endpoint = task.package[target.name].endpoint
    direct   = true
    path     = "${trimsuffix(var.backup_dir, "/")}/${target.name}-given-up-${run.id}.db"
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

output "snapshots" {
  value       = length(local.given_up) == 0 ? null : [for name in local.given_up : "${name}:${task.save[name].path}"]
  description = "The snapshots of the clusters that were given up, each as HOST:/PATH; null if there are none."
}
