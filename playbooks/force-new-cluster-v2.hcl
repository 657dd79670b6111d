# Recovers a cluster with the v2 API from one member. The numbers are those of the CoreOS guide.
#   1.      Stop etcd on all members.
#   2.      Back up the data of the survivor.
#   3. - 5. Write the drop-in that forces a new cluster, and check that systemd accepts it.
#   6., 7.  Start etcd, and check the cluster.
#   8., 9.  Remove the drop-in.
#   10.     Add the other members.
playbook "force-new-cluster-v2" {
  language    = 1
  version     = "1.0.0"
  description = "Recover a cluster with the v2 API that has permanently lost its quorum: continue with the data of one member, then add the others again."
}

headline {
  text     = "force a new cluster from the data of ${var.survivor.name}; writes that it lacks are lost"
  way_back = "a backup of its data is saved in ${var.backup_dir}"
}

variable "survivor" {
  type        = host
  description = "The member whose data is kept."

  validation {
    condition     = contains(cluster.members[*].name, var.survivor.name)
    error_message = "${var.survivor.name} is not a member of cluster ${cluster.name} in the inventory: ${join(", ", cluster.members[*].name)}."
  }
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Members whose machines are permanently lost. They are not contacted. Every other member must be reachable, so that it can be kept from starting again."

  validation {
    condition     = !contains(var.lost[*].name, var.survivor.name)
    error_message = "${var.survivor.name} cannot be both the survivor and lost."
  }

  validation {
    condition     = length(setsubtract(var.lost[*].name, cluster.members[*].name)) == 0
    error_message = "Not members of cluster ${cluster.name}: ${join(", ", setsubtract(var.lost[*].name, cluster.members[*].name))}."
  }
}

variable "rejoin" {
  type        = list(host)
  default     = []
  description = "Hosts to add as members afterwards, in this order. They may be former members, whose old data is moved aside, or other hosts."

  validation {
    condition = (
      !contains(var.rejoin[*].name, var.survivor.name)
      && length(setsubtract(var.lost[*].name, var.rejoin[*].name)) == length(var.lost)
    )
    error_message = "The survivor and lost hosts cannot rejoin."
  }

  validation {
    condition     = length(distinct(var.rejoin[*].name)) == length(var.rejoin)
    error_message = "A host is listed twice: ${join(", ", var.rejoin[*].name)}."
  }
}

variable "backup_dir" {
  default     = "/var/lib/etcd_backup"
  description = "Where the backup of the survivor is saved, in a directory named after the run."
}

variable "etcdctl" {
  type        = string
  default     = null
  description = "The path of etcdctl on the survivor, from the same version as its etcd. Default: searched in the usual directories."
}

variable "proxy_hosts" {
  type        = list(host)
  default     = []
  description = "Hosts that may run etcd proxies, in addition to the members' hosts. The output shows what each proxy needs."
}

variable "even_if_healthy" {
  default     = false
  description = "Continue even if the cluster has a quorum, and drop its healthy members."
}

variable "even_if_behind" {
  default     = false
  description = "Continue even if another readable member has a longer WAL than the survivor."
}

# var.lost_members: permanently lost members that the inventory omits.
include "recovery/lost-members" {}

# var.health_timeout: how long a member may take to catch up, and the cluster to become healthy.
include "health-timeout" {}

locals {
  endpoints = var.survivor.member.client_urls
  others    = [for h in cluster.members : h if h.name != var.survivor.name && !contains(var.lost[*].name, h.name)]
  away      = [for h in cluster.members : h.name if h.name != var.survivor.name]
  force     = "98-force-new-cluster.conf"

  lost_hosts_warning = length(var.lost) == 0 ? "" : " ${join(", ", var.lost[*].name)} must never come back."
}

phase "survey" {
  description = "Find out which members are left, and which has the latest data."

  # Refuses etcd 3.6 and later, which have no v2 API.
  include "force-new-cluster-v2/applies" {}

  task "etcd2_members" "before" { endpoints = local.endpoints }
  task "etcd2_health" "before_health" {}

  # Refuses if the cluster has a quorum, or if the WAL of the survivor is damaged or shorter than that of another member.
  # task.logs has the end of the WAL on each host.
  include "force-new-cluster-v2/checks" {}

  task "confirm" "sure" {
    message = "Drop ${join(", ", local.away)} and continue with the data of ${var.survivor.name}?${local.lost_hosts_warning}"
    typed   = "${cluster.name} goes on with ${var.survivor.name}"
    covers = {
      wals    = [for wal in task.logs : { cluster_id = wal.cluster_id, term = wal.term, index = wal.index }]
      counted = []
    }
  }
}

phase "hold" {
  description = "Stop the other members, and keep them from starting again."
  when        = length(local.others) > 0

  # 1. systemctl stop. Masked until the host joins again: after a reboot, there would be two clusters otherwise.
  task "systemd_unit" "hold" {
    on_all = local.others
    state  = "masked"

    # The survey has checked that the quorum is lost, or that the operator accepts to lose it.
    allow_downtime      = true
    only_without_quorum = !var.even_if_healthy
  }
}

phase "stop" {
  description = "Stop the survivor, and back up its data."
  on          = var.survivor

  task "systemd_unit" "stop" {
    state          = "stopped"
    allow_downtime = true
  }

  # 2. etcdctl backup
  task "etcd2_backup" "backup" {
    backup_dir = "${trimsuffix(var.backup_dir, "/")}/${run.id}"
    etcdctl    = var.etcdctl
  }
}

phase "force" {
  description = "Force a cluster with one member, then remove the setting that forces it at once."
  on          = var.survivor

  # It is already stopped, unless its host was rebooted since.
  task "systemd_unit" "down" {
    state          = "stopped"
    allow_downtime = true
  }

  # 3., 4. The drop-in, and systemctl daemon-reload
  task "systemd_dropin" "force_on" {
    name    = local.force
    runtime = true
    content = <<-EOT
      [Service]
      Environment="ETCD_FORCE_NEW_CLUSTER=true"
    EOT
  }

  # What systemd said of an earlier drop-in does not count, and a plan may be days old.
  task "stat" "force_file" { path = task.force_on.path }

  # 5. journalctl _PID=1
  task "systemd_journal" "reload_log" {
    pid1  = true
    since = task.force_file.modified

    postcondition {
      condition     = length([for e in self.errors : e if strcontains(e, "force-new-cluster")]) == 0
      error_message = "systemd does not accept the drop-in: ${join("; ", self.errors)}"
    }
  }

  # 6. systemctl start
  task "etcd2_force_new_cluster" "alone" {
    lost         = var.lost[*].name
    lost_members = var.lost_members
    endpoints    = local.endpoints
    timeout      = var.health_timeout
  }

  # 7. etcdctl member list, and cluster-health
  task "etcd2_members" "alone_members" {
    endpoints = local.endpoints

    postcondition {
      condition     = self.count == 1 && self.agreed
      error_message = "The cluster has ${self.count} members instead of one: no new cluster was forced."
    }
  }

  task "etcd2_health" "alone_health" {
    endpoints = local.endpoints

    postcondition {
      condition     = self.ok
      error_message = "The surviving member is not healthy: ${join("; ", self.problems)}."
    }

    postcondition {
      condition     = self.index >= task.before.index
      error_message = "The store is at index ${self.index}, but was at ${task.before.index} before: data is missing."
    }
  }

  task "etcd2_member_update" "peer_url" {
    endpoints = local.endpoints
    id        = task.alone.member_id
    peer_urls = var.survivor.member.peer_urls
  }

  # 8., 9. If this drop-in stayed, the next start would remove every member that was added since.
  always {
    task "systemd_dropin" "force_off" {
      name    = local.force
      runtime = true
      state   = "absent"
    }
  }
}

phase "grow" {
  description = "Add one host at a time; each must be running before the next is added."
  when        = length(var.rejoin) > 0

  # 10. For each host: moves its old data aside, adds the member, writes its settings, and starts etcd.
  task "playbook" "join" {
    for_each = var.rejoin
    source   = "join-member-v2.hcl"
    with = {
      new                = each.value
      endpoints          = local.endpoints
      set_old_data_aside = true
      health_timeout     = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that every member is healthy, and that no data is missing."

  task "etcd2_health" "proof" {
    endpoints = concat(local.endpoints, flatten(var.rejoin[*].member.client_urls))
    wait_for  = "healthy"
    timeout   = var.health_timeout

    postcondition {
      condition     = length(self.healthy) == 1 + length(var.rejoin)
      error_message = "The members of the cluster are not the ones that this run expects: ${join(", ", self.healthy)}."
    }

    postcondition {
      condition     = self.index >= task.before.index
      error_message = "The store is at index ${self.index}, but was at ${task.before.index} before: data is missing."
    }

    postcondition {
      condition     = length(self.strangers) == 0
      error_message = "etcd is running on hosts that are no longer members: ${join(", ", self.strangers)}. It cannot join the cluster, but clients connecting there read stale data. Stop it, and move its data away."
    }
  }
}

# Outputs the path of the backup, the hosts that stay masked, what proxies need, and the members for the inventory.
include "force-new-cluster-v2/outputs" {}
