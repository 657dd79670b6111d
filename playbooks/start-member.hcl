playbook "start-member" {
  language    = 1
  version     = "1.0.0"
  description = "Start etcd on hosts whose member is down, now and at each boot, even if the cluster has no quorum. Data that the leader may overwrite is copied first."
}

headline {
  text          = "${local.left_job} on ${join(", ", plan.hosts)}${var.left_files == "" ? ", now and at each boot" : ""}"
  nothing_to_do = "etcd runs on these hosts, and starts at boot"
}

variable "hosts" {
  type        = list(host)
  description = "The hosts whose members are started, in parallel. A member that serves is only unmasked and enabled."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host: --var hosts=node1,node2."
  }
}

variable "restart" {
  default     = false
  description = "Restart an etcd that runs and does not serve, such as one that is frozen."
}

variable "own_data" {
  default     = false
  description = "First make the cluster's user the owner of the data directory and the WAL again."
}

include "short-timeout" {}

locals {
  obstacles = [for name, s in task.found : "On ${name}, ${s.obstacle}." if s.obstacle != ""]
  no_copy   = compact([for s in task.found : s.no_copy])

  # Without a quorum, members do not answer, so only the inventory says which hosts are members.
  strangers = [for name, s in task.found : name if !s.answers && !contains(cluster.members[*].name, name)]
}

phase "survey" {
  description = "Check that each host has the data of its member."

  task "etcd_service" "found" {
    on_all  = var.hosts
    left_by = var.left_by
  }

  task "assert" "may_start" {
    locked        = true
    condition     = length(local.obstacles) == 0
    error_message = "Nothing was started. ${join(" ", local.obstacles)}"
  }

  task "assert" "in_inventory" {
    locked        = true
    condition     = length(local.strangers) == 0
    error_message = "Not a member of cluster ${cluster.name} in the inventory: ${join(", ", local.strangers)}. No member answers, so the live member list cannot be checked. If the host is a member, add it to the members in the inventory."
  }

  task "confirm" "without_copy" {
    when    = length(local.no_copy) > 0
    message = "${join(" ", local.no_copy)} To keep these writes, free some disk space or copy the data to another disk first."
    typed   = "start without a copy"
  }
}

# With left_files: keeps or reverts the settings and the binary that an unfinished run has changed.
include "start-member/left" {}

phase "start" {
  description = "Allow etcd to start, start it, and wait until the members serve."
  when        = var.left_files != "unforce"
  on_all      = var.hosts

  task "chown" "own_data" {
    when      = var.own_data && task.found[target.name].data_path != ""
    path      = task.found[target.name].data_path
    owner     = cluster.user
    group     = cluster.group
    recursive = true
  }

  # A WAL inside the data directory has its owner by now.
  task "chown" "own_log" {
    when = (
      var.own_data && task.found[target.name].log_path != ""
      && task.found[target.name].log_path != "${task.found[target.name].data_path}/member/wal"
    )
    path      = task.found[target.name].log_path
    owner     = cluster.user
    group     = cluster.group
    recursive = true
  }

  task "systemd_unit" "lift_mask" {
    when         = task.found[target.name].masked
    state        = "unmasked"
    keep_release = true
  }

  task "systemd_unit" "at_boot" {
    when  = task.found[target.name].masked || task.found[target.name].disabled
    state = "enabled"
  }

  # A member becomes active only with a quorum, so no start waits. Without a quorum, a restart interrupts nothing.
  task "systemd_unit" "start_all" {
    when           = !task.found[target.name].serves
    state          = var.restart ? "restarted" : "started"
    wait           = false
    keep_release   = true
    allow_downtime = !task.found[target.name].quorum
    allow_no_copy  = task.without_copy.status == "ok"
    timeout        = "30m" # a copy of a large database takes minutes
  }

  task "etcd_service" "serving" {
    wait    = true
    timeout = var.health_timeout
  }
}

output "waiting" {
  value = alltrue([for s in task.serving : s.serves]) ? null : join(" ", [
    for name, s in task.serving : "etcd runs on ${name}, but ${s.waits}." if !s.serves
  ])
  description = "Which members run without being seen to serve, and why; null if all serve."
}
