# Restores a cluster from a snapshot. The numbers are those of the CoreOS guide; etcdplay needs no etcdctl (1, 2).
#   3.      Save a snapshot, or fetch a backup.
#   4.      Restore it beside the old data, and ask.
#   5. - 7. Stop etcd, and put the restored data in the place of the old.
#   8.      Start etcd.
#   9.      Check the health of the cluster.
#   10.     With grow, add the other members one at a time.
#
# The data comes from one of these sources:
#   --var snapshot=latest     a backup, also by its name or time
#   --var snapshot=/PATH      a snapshot or a data directory on this machine, or with HOST:/PATH on a host
#   --var at=MOMENT           a moment of a continuous backup
#   --var salvage=HOST        what can be salvaged from the damaged data of a member
#   none of these             the source that loses least; of a cluster with a quorum, a new snapshot
#
# A cluster that has a quorum is replaced only with --var even_if_healthy=true.
#
# Clients keep running. The restored data gets a higher revision and raft index than they have seen, and new lease IDs.
# So a watch, a session or a token of the old cluster ends with an error.
#
# The cluster stops at the task "halt", after you have confirmed the loss. It serves again after the phase "start",
# or with quarantine after the phase "open".
#
# The old data is kept on each host as DATA_DIR.before-RUN, where RUN is the ID of this run. The source is kept too.
# A run that stops before the phase "replace" removes all that it has staged on the hosts, and so does any abort.
#
# If the old cluster had a quorum, `etcdplay run undo-restore --var run=RUN` goes back to it, and asks before it gives up
# later writes. The run goes back by itself if the new cluster does not form: see the rescue of the phase "replace".
# A cluster without a quorum cannot be brought back, but --var snapshot=HOST:DATA_DIR.before-RUN restores its database.
playbook "restore-v3" {
  language    = 1
  version     = "1.0.0"
  description = "Replace a lost cluster with one restored from a snapshot."
}

variable "snapshot" {
  type        = string
  source      = "snapshot"
  default     = null
  description = "A backup: latest, a name from `etcdplay backups`, or a time such as 2026-12-24T02:00:00Z or 2026-12-24. Or at:MOMENT. Or a snapshot or a data directory: its path on this machine, or HOST:/PATH. Default: the moment in at. Without at, the source that loses least, or a new snapshot if the cluster has a quorum."
}

variable "at" {
  type        = string
  source      = "moment"
  default     = null
  description = "A moment of a continuous backup, instead of snapshot: latest for the last recorded revision, a revision, or a time such as 2026-12-24T14:05:00Z or '10 minutes ago'."
}

variable "salvage" {
  type        = host
  default     = null
  description = "The host of a member whose data is damaged, instead of snapshot. The snapshot is made as by the salvage command, and must not be partial."
}

variable "snapshot_on" {
  type        = host
  default     = null
  description = "The host that has the snapshot. Default: this machine. Without snapshot, the host whose member the new snapshot is taken from."
}

variable "snapshot_from_data_dir" {
  default     = false
  description = "The snapshot is a copied member/snap/db file, which has no checksum. Its database pages are checked, but its content cannot be verified."
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. All other hosts must be reachable, and their members are stopped."

  validation {
    condition     = alltrue([for h in var.lost : contains(cluster.members[*].name, h.name)])
    error_message = "Not a member of cluster ${cluster.name}: ${join(", ", setsubtract(var.lost[*].name, cluster.members[*].name))}."
  }

  validation {
    condition     = length(setsubtract(cluster.members[*].name, var.lost[*].name)) > 0
    error_message = "All members of cluster ${cluster.name} are listed as lost, so no host is left. A host whose data is damaged is not lost: remove it from the list. If all machines are gone, make new hosts the members in the inventory, and run this again."
  }
}

variable "even_if_healthy" {
  default     = false
  description = "Restore even if the cluster has a quorum. Its current data is lost."
}

variable "grow" {
  type        = bool
  default     = null
  description = "Restore only the first host, then add the others one at a time. With false, all are restored in parallel from the same snapshot. Default: true if no member serves, and the plan measures that the link of this machine would make the outage longer."
}

variable "go_back" {
  default     = true
  description = "Return to the old cluster if it was serving and the restored cluster does not form. With false, a failed run leaves the hosts as they are, and can be resumed."
}

variable "keep_cluster" {
  default     = false
  description = "Set by recover-quorum-v3. The snapshot is the data directory of the first host, where its cluster continues with the same ID. The other hosts then join."
}

# var.hosts restores on fewer hosts, and var.quarantine keeps clients out until the cluster is verified.
# var.revision_bump and var.keep_revision decide about the first revision. var.form_timeout limits the start.
# A refusal says when you need var.lost_members, var.even_if_other or var.even_if_alarm.
include "recovery/rare-options" {}

# local.tests says that the snapshot gets a test restore, and local.unhashed that it lacks etcd's own checksum.
# local.bump is added to its revision; local.raises says that
# this number is derived from the time, as local.index always is. local.remarks tells the operator what else changes.
# local.renews_leases gives the leases new IDs. local.needs_no_raise says that keep_cluster provably loses nothing.
include "restore-v3/method" {}

headline {
  text     = "replace the cluster by a new one from ${etcd::describe_source(local.from, task.fetch, task.salvage.revision)}; all later writes are lost${local.remarks}"
  way_back = "the old data is set aside, not deleted${local.may_go_back ? ", and is put back if the new cluster does not form" : ""}${local.from.is_new ? ". The new snapshot stays beside it" : ""}${task.before.quorum ? ". Later, undo-restore returns to it" : ""}"
}

locals {
  # etcd is stopped on all hosts that are not lost.
  lost      = var.lost[*].name
  reachable = [for h in cluster.members : h if !contains(local.lost, h.name)]

  # Some hosts are restored from the snapshot, and the others join afterwards.
  hosts    = coalesce(var.hosts, local.reachable)
  grows    = var.keep_cluster || coalesce(var.grow, task.link.slow, false)
  restored = local.grows ? slice(local.hosts, 0, 1) : local.hosts
  joining  = local.grows ? slice(local.hosts, 1, length(local.hosts)) : slice(local.hosts, 0, 0)

  initial_cluster = etcd::initial_cluster(local.restored)
  token           = var.keep_cluster ? cluster.token : local.new_token
  new_token       = etcd::new_token(cluster.token, run.id)
  file            = "${cluster.data_dir}.snapshot-${run.id}.db"
  new_data        = "${cluster.data_dir}.restored-${run.id}"
  old_data        = "${cluster.data_dir}.before-${run.id}"
  cluster_id      = task.restore[local.restored[0].name].cluster_id

  # Clients may be connected even without a quorum. Only a cluster with a quorum is brought back.
  is_serving  = task.before.quorum || length(concat(task.before.serving, task.before.other_ids)) > 0
  may_go_back = task.before.quorum && var.go_back

  # If one of these tasks fails, the members do not run as they were configured, even if they serve.
  start_tasks = concat(["task.launch[", "task.up[", "task.reopen["], var.quarantine ? ["task.formed"] : [])

  # New hosts get their unit enabled. On any other host, the unit may be disabled on purpose.
  to_enable = [for name, s in task.settings : name if !s.at_boot && (!s.member || cluster.install.allowed)]
}

phase "evidence" {
  description = "Find out what is left of the cluster, and what the snapshot contains. Nothing is changed."
  on_all      = local.reachable

  # On new hosts, this refuses once for all that is missing there and on this machine.
  # With var.prepare_hosts, a host may lack etcd and certificates.
  include "recovery/needs" {}

  task "etcd_remains" "before" {
    lost          = local.lost
    lost_members  = var.lost_members
    survivor      = local.named.is_member_data ? local.named.host : null
    even_if_other = var.even_if_other
  }

  # Refuses if a host does not answer or cannot run etcd, or if the cluster has a quorum and even_if_healthy is not set.
  # task.settings and task.data are etcd's settings and old data on each host.
  # local.own_data omits the data of other clusters.
  # local.configured names the hosts that have the settings of a member.
  include "restore-v3/checks" {}

  # Gets the snapshot, and reads it. local.named is the source that the variables name, and local.from the one that is used.
  # task.fetch gets a backup, and task.salvage salvages.
  # local.offered describes a snapshot that exists already; local.is_sent_from_here says that this machine has it.
  # If local.saves, local.saver has the host for a new one. local.found is the snapshot in either case, on the host local.sender.
  # local.alarms has its alarms, and local.next_server is the etcd version that will run.
  include "restore-v3/source" {}

  # With keep_cluster, local.old_cluster has the IDs that the cluster has had, and local.keeps_wal says that the WAL is usable.
  include "restore-v3/survivor" {}

  # task.loss counts the writes that the snapshot lacks, as `etcdplay check` does, and words the question.
  include "restore-v3/loss" {}

  # On a slow link, the outage is shorter if one host gets the snapshot, and the others copy from that host.
  # No member can join a cluster that has an alarm.
  task "upload_link" "link" {
    when  = var.grow == null && !local.is_serving && local.is_sent_from_here && length(local.alarms) == 0
    path  = local.offered.path
    hosts = local.hosts[*].name
  }

  # The restored cluster admits the inventory's credentials, and is as closed as the inventory and the old cluster are.
  task "etcd_restore_access" "access" {
    accounts  = local.offered.accounts
    old_hosts = [for name, d in local.own_data : name if d.whole || d.locked]
  }
}

phase "prepare" {
  description = "Restore the snapshot next to the data directories, while the old cluster is unchanged."
  on_all      = local.restored

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}

  # 3. etcdctl snapshot save
  task "etcd_snapshot_save" "save" {
    when     = local.saves
    on       = local.from.is_new ? local.saver[0] : localhost
    endpoint = local.from.is_new ? local.saver[0].member.client_urls[0] : cluster.endpoints[0]
    path     = local.file
  }

  # Creates the parent of the data directory or gives it to root, and creates a linked data directory that is lost.
  # local.inside is true where the data directory is a mount point or a link, which cannot be renamed. There, the new
  # data is local.new_data_inside, and the old data stays as DATA_DIR/member.before-RUN. local.kept names the old data
  # of all hosts. local.wal_dirs has each separate WAL directory, and local.linked_logs the setting for a linked WAL.
  include "restore-v3/folders" {}

  task "upload" "send" {
    when      = !var.keep_cluster && (target.name != local.sender || !local.from.is_new)
    from      = local.found.path
    from_host = local.sender
    path      = local.file
    sha256    = local.found.sha256
    mode      = "0600"
  }

  # Start a real etcd with the snapshot, on loopback only and with its own token, before anything depends on it.
  task "etcd_snapshot_trial" "trial" {
    when            = local.tests
    on              = local.restored[0]
    path            = local.file
    server_version  = local.next_server
    skip_hash_check = local.unhashed
  }

  # 4. etcdctl snapshot restore. The copy that was sent becomes the database.
  # With keep_cluster, this copies the member's database instead, and lets a private etcd apply the whole WAL.
  task "etcd_snapshot_restore" "restore" {
    snapshot              = var.keep_cluster ? local.found.path : local.file
    continues             = var.keep_cluster ? local.old_cluster : null
    consume               = task.send[target.name].status == "ok"
    data_dir              = local.inside[target.name] ? local.new_data_inside : local.new_data
    wal_dir               = local.wal_dirs[target.name]
    name                  = target.member.name
    peer_urls             = target.member.peer_urls
    initial_cluster       = local.initial_cluster
    initial_cluster_token = local.new_token
    revision_bump         = local.bump
    mark_compacted        = local.bump > 0
    renew_leases          = local.renews_leases
    raft_index            = local.index
    users_from            = task.access.users_from
    set_login             = task.access.set_login
    last_revision         = local.raises && !task.before.quorum ? task.loss.highest : null # that of a serving cluster still grows
    server_version        = local.next_server
    skip_hash_check       = local.unhashed
    timeout               = "2h"

    precondition {
      condition     = length(local.joining) == 0 || length(local.alarms) == 0 || var.keep_cluster
      error_message = "The snapshot has an alarm (${join(", ", local.alarms)}), and no member can join a cluster that has one. Leave out grow."
    }
  }

  # Copies that are left are no longer needed. The original snapshot stays where it is.
  task "remove" "sent" {
    when = target.name != local.sender || !local.from.is_new
    path = local.file
  }

  task "remove" "tried" {
    on   = local.restored[0]
    when = local.restored[0].name != local.sender || !local.from.is_new
    path = "${local.file}.trial.json"
  }
}

phase "agree" {
  # Asks first if the backup may be the wrong one, if salvaged data lacks writes, if another cluster or TLS would be lost,
  # or if authentication changes. local.warnings is what else you have to know, such as a quota that is too small.
  include "restore-v3/questions" {}

  # If no member serves, all questions are asked before the copy, so that nobody has to wait for it.
  task "confirm" "sure" {
    message    = "${task.loss.question} ${join(" ", local.warnings)} The old data is kept as ${local.kept}."
    typed      = task.loss.answer
    covers     = task.loss.covers
    ask_before = local.is_serving ? null : "send"
  }
}

phase "replace" {
  description = "Stop and mask every member, then replace the old data with the restored data."
  on_all      = local.reachable

  # Writes a restore point on each host, from which undo-restore returns to the old cluster.
  task "etcd_restore_point" "restore_point" {
    when       = task.before.quorum
    cluster_id = task.before.cluster_id
    wal_dir    = local.wal_dirs[target.name]
    lost       = local.lost
  }

  # 5. systemctl stop. The outage begins here. The mask keeps the old members from starting again after a reboot.
  # If the cluster had no quorum and has got one back, this refuses to stop it.
  task "systemd_unit" "halt" {
    state               = "masked"
    allow_downtime      = true
    only_without_quorum = !task.before.quorum && length(task.before.other_ids) == 0
  }

  task "etcd_remains" "still" { lost = local.lost }

  task "assert" "nothing_runs" {
    locked        = true
    condition     = length(concat(task.still.running, task.still.answering, task.still.unreachable)) == 0
    error_message = "Some members of the old cluster are not stopped (Q12): ${join(", ", concat(task.still.running, task.still.answering, task.still.unreachable))}. No data was changed, and members that were running are started again."
  }

  # If you have typed a text such as "lose 12 revisions", this fails if the old cluster has accepted more writes by now.
  task "etcd_loss_check" "no_more_is_lost" {
    lost      = local.lost
    keeps_all = local.needs_no_raise
  }

  # 5. to 7. The old data is set aside, and the restored data takes its place.
  # A resumed run asks again if clients have written during its interruption.
  task "etcd_data_swap" "swap" {
    on_all          = local.restored
    restored        = local.inside[target.name] ? local.new_data_inside : local.new_data
    aside           = local.old_data
    wal_dir         = local.wal_dirs[target.name]
    initial_cluster = local.initial_cluster
    lost            = local.lost
    lost_members    = var.lost_members
    endpoints       = var.quarantine ? local.endpoints : null
    keeps_v2        = local.keeps_wal
    keeps_all       = local.needs_no_raise
  }

  # Move the old data aside also on hosts that join later, and on hosts that no longer run a member.
  task "move" "others" {
    when       = !contains(local.restored[*].name, target.name)
    from       = cluster.data_dir
    to         = local.old_data
    missing_ok = true
  }

  # A WAL in the data directory has moved with it.
  task "move" "other_logs" {
    when       = !contains(local.restored[*].name, target.name) && task.settings[target.name].wal_dir != ""
    from       = task.settings[target.name].wal_dir
    to         = "${task.settings[target.name].wal_dir}.before-${run.id}"
    missing_ok = true
  }

  # If a phase fails from here on: starts the old members again, or goes back to the old data with undo-restore.
  rescue {
    # As long as no data was changed, the old cluster may continue.
    task "systemd_unit" "release" {
      when  = length(task.swap) == 0
      state = "unmasked"
    }

    # A member with damaged data was only being restarted by systemd, and would fail again.
    task "systemd_unit" "go_on" {
      when = (
        length(task.swap) == 0
        && contains(task.before.running, target.name)
        && (task.data[target.name].locked || task.data[target.name].problem == "")
      )
      state = "started"
      wait  = false
    }

    # This also covers the later phases. It keeps a restored cluster that serves, unless one of local.start_tasks has
    # failed. It never goes back once clients have written to the restored cluster.
    task "playbook" "go_back" {
      when     = local.may_go_back
      source   = "undo-restore.hcl"
      way_back = "return to the old cluster"
      with = {
        run           = run.id
        lost          = var.lost
        endpoints     = local.endpoints
        keep_revision = var.keep_revision
        unless_serving = (
          anytrue([for name in local.start_tasks : strcontains(error.task, name)])
          ? []
          : flatten(local.hosts[*].member.client_urls)
        )
      }
    }
  }
}

phase "start" {
  description = "Configure and start all restored members in parallel."
  on_all      = local.restored

  # Only what belongs to the membership is changed, where it is set. During a quarantine no other URL may remain,
  # since clients on the same host often use a local one.
  task "etcd_configure" "configure" {
    member                = local.members[target.name]
    initial_cluster       = local.initial_cluster
    initial_cluster_state = "existing"
    token                 = local.token
    like                  = local.configured
    settings = merge(
      length(local.configured) == 0 ? merge(cluster.settings[target.name], { "data-dir" = cluster.data_dir }) : {},
      var.quarantine ? { "listen-client-urls" = local.quarantine[target.name].listen } : {},
      local.linked_logs[target.name],
    )
  }

  # Writes the site's own drop-in or environment file, if an extension has one.
  include "join/own-file" {}

  task "etcd_flags" "flags" {}
  task "systemd_unit" "release_restored" { state = "unmasked" }

  task "systemd_unit" "enable_at_boot" {
    when  = contains(local.to_enable, target.name)
    state = "enabled"
  }

  # 8. systemctl start. A member is ready only once there is a quorum, so this does not wait for any of them.
  task "systemd_unit" "launch" {
    state = "started"
    wait  = false
  }

  task "systemd_unit" "up" {
    state   = "started"
    timeout = var.form_timeout
  }

  # 9. etcdctl cluster-health
  task "etcd_health" "formed" {
    endpoints    = local.endpoints
    wait_for     = "healthy"
    members      = local.restored[*].name
    cluster_id   = local.cluster_id
    allow_alarms = var.even_if_alarm
    hash         = true
    timeout      = var.form_timeout
  }
}

# 10. As in scale.
phase "grow" {
  description = "Add the other hosts, one at a time."
  when        = local.grows

  task "systemd_unit" "release_joining" {
    on_each = local.joining
    state   = "unmasked"
  }

  task "playbook" "join" {
    for_each = local.joining
    source   = "join-member.hcl"
    with = {
      new             = each.value
      endpoints       = local.endpoints
      token           = local.token
      prepare_hosts   = false
      health_timeout  = var.form_timeout
      quarantine_port = var.quarantine ? var.quarantine_port : null
      linked_log      = task.settings[each.value.name].log_linked ? task.settings[each.value.name].wal_dir : ""
    }
  }
}

# Only with quarantine: the phase "open" gives all members their client URLs, and restarts them one at a time.
# local.members and local.endpoints have the URLs with which the members start. They are those of the inventory, or
# during a quarantine those in local.quarantine, with the port var.quarantine_port.
include "restore-v3/quarantine" {}

phase "prove" {
  description = "Check that every member is healthy and has the same data, and that no old member has come back."

  task "etcd_health" "proof" {
    endpoints    = flatten(local.hosts[*].member.client_urls)
    wait_for     = "healthy"
    members      = local.hosts[*].name
    cluster_id   = local.cluster_id
    allow_alarms = var.even_if_alarm
    hash         = true
    timeout      = var.form_timeout
  }

  # Fails if a member of the old cluster answers on a lost host. Then counts the lost revisions in the old data.
  include "restore-v3/afterwards" {}
}

# Reports the loss, the new cluster ID and token, where the old data is, and what to do next.
include "restore-v3/outputs" {}
