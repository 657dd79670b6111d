# Restores a cluster from a snapshot. The numbers are those of the CoreOS guide; etcdplay needs no etcdctl (1, 2).
#   3.      Save a snapshot, or take a backup.
#   4.      Restore it beside the old data, and ask.
#   5. - 7. Stop etcd, and put the restored data in the place of the old.
#   8.      Start etcd.
#   9.      Check the health of the cluster.
#   10.     With grow, add the other members one at a time.
playbook "restore-v3" {
  language    = 1
  version     = "1.0.0"
  description = "Replace a lost cluster with one restored from a snapshot."
}

headline {
  text     = "replace the cluster by a new one from ${local.origin}; all later writes are lost${local.raising}${local.remarks}"
  way_back = "the old data is set aside, not deleted${local.may_go_back ? ", and is put back if the new cluster does not form" : ""}"
}

variable "snapshot" {
  type        = string
  default     = null
  description = "A backup: latest, a name from `etcdplay backups`, or a time such as 2026-12-24T02:00:00Z or 2026-12-24. Or at:MOMENT. Or a snapshot or a data directory: its path on this machine, or HOST:/PATH. Default: the moment in at, or else a new snapshot from a member that still runs."
}

variable "at" {
  type        = string
  default     = null
  description = "A moment of a continuous backup, instead of snapshot: latest for the last recorded revision, a revision, or a time such as 2026-12-24T14:05:00Z or '10 minutes ago'."
}

include "recovery/options" {}
include "restore-v3/revision" {}
include "restore-v3/test" {}

locals {
  # Some hosts are restored from the snapshot, and the others join afterwards.
  hosts    = coalesce(var.hosts, local.reachable)
  restored = var.grow ? slice(local.hosts, 0, 1) : local.hosts
  joining  = var.grow ? slice(local.hosts, 1, length(local.hosts)) : slice(local.hosts, 0, 0)

  initial_cluster = etcd::initial_cluster(local.restored)
  token           = etcd::new_token(cluster.token, run.id)
  file            = "${cluster.data_dir}.snapshot-${run.id}.db"
  new_data        = "${cluster.data_dir}.restored-${run.id}"
  old_data        = "${cluster.data_dir}.before-${run.id}"
  cluster_id      = task.restore[local.restored[0].name].cluster_id
}

phase "evidence" {
  description = "Find out what is left of the cluster, and what the snapshot contains. Nothing is changed."
  on_all      = local.reachable

  task "etcd_remains" "before" {
    lost          = local.lost
    lost_members  = var.lost_members
    survivor      = local.is_own_data ? local.given_host : null
    even_if_other = var.even_if_other
  }

  include "restore-v3/checks" {}
  # If the snapshot is a backup: fetches it into the state directory of this machine.
  include "restore-v3/source" {}
  include "restore-v3/other-sources" {}
}

phase "prepare" {
  description = "Restore the snapshot next to the data directories, while the old cluster is unchanged."
  on_all      = local.restored

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}

  # 3. etcdctl snapshot save
  task "etcd_snapshot_save" "save" {
    when     = local.saves
    on       = local.saves ? local.saver[0] : localhost
    endpoint = local.saves ? local.saver[0].member.client_urls[0] : cluster.endpoints[0]
    path     = local.file
  }

  # Creates the parent of the data directory or gives it to root, and creates a linked data directory that is lost.
  include "restore-v3/folders" {}

  task "upload" "send" {
    when      = target.name != local.source || !local.saves
    from      = coalesce(local.offered.path, local.saved_file)
    from_host = local.source
    path      = local.file
    sha256    = coalesce(local.offered.sha256, task.save.sha256)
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

  # 4. etcdctl snapshot restore. The copy that was sent becomes the database, unless a site's task may still need it.
  task "etcd_snapshot_restore" "restore" {
    snapshot              = local.file
    consume               = task.send[target.name].status == "ok" && !run.extended
    data_dir              = local.inside[target.name] ? local.new_data_inside : local.new_data
    wal_dir               = local.wal_dirs[target.name]
    name                  = target.member.name
    peer_urls             = target.member.peer_urls
    initial_cluster       = local.initial_cluster
    initial_cluster_token = local.token
    revision_bump         = local.bump
    mark_compacted        = local.bump > 0
    last_revision         = local.raises && !task.before.quorum ? local.left.highest : null # or it changes after the plan
    server_version        = local.next_server
    skip_hash_check       = local.unhashed
    timeout               = "2h"
  }

  # Copies that are left are no longer needed. The original snapshot stays where it is.
  task "remove" "sent" {
    when = target.name != local.source || !local.saves
    path = local.file
  }

  task "remove" "tried" {
    on   = local.restored[0]
    when = local.restored[0].name != local.source || !local.saves
    path = "${local.file}.trial.json"
  }
}

phase "agree" {
  include "restore-v3/questions" {}

  task "confirm" "sure" {
    message = "${local.loss_warning} ${join(" ", local.warnings)} The old data is kept as ${local.kept}."
    typed   = local.sure
  }
}

phase "replace" {
  description = "Stop and mask every member, then replace the old data with the restored data."
  on_all      = local.reachable

  # Writes a restore point on each host, from which undo-restore returns to the old cluster.
  include "restore-v3/way-back" {}

  task "systemd_unit" "halt" {
    state               = "masked"
    allow_downtime      = true
    only_without_quorum = !task.before.quorum && length(task.before.other_ids) == 0
  }

  include "restore-v3/stopped" {}

  # 5. to 7. The old data is set aside, and the restored data takes its place.
  task "etcd_data_swap" "swap" {
    on_all          = local.restored
    restored        = local.inside[target.name] ? local.new_data_inside : local.new_data
    aside           = local.old_data
    wal_dir         = local.wal_dirs[target.name]
    initial_cluster = local.initial_cluster
    lost            = local.lost
    lost_members    = var.lost_members
    endpoints       = var.quarantine ? local.endpoints : null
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
  include "restore-v3/rescue" {}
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

  # Unmasks the unit, and writes the site's own drop-in or environment file if it has one.
  include "restore-v3/before-start" {}

  # Enables the unit on new hosts.
  include "restore-v3/at-boot" {}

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
  when        = var.grow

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
      health_timeout  = var.form_timeout
      quarantine_port = var.quarantine ? var.quarantine_port : null
      linked_log      = task.settings[each.value.name].log_linked ? task.settings[each.value.name].wal_dir : ""
    }
  }
}

# After a quarantine: gives all members their client URLs, and restarts them one at a time.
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

  include "restore-v3/none-came-back" {}
}

include "restore-v3/outputs" {}
include "restore-v3/aliases" {}
