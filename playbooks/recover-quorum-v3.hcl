# Continues a cluster that has lost its quorum for good, on the host of the member with the most recent data.
#   1. Stop and mask all members that can be reached, and compare their data.
#   2. On the survivor, copy the database, apply the whole WAL, and record all old members as removed.
#   3. Start the survivor alone. Clients can write again.
#   4. Add the other hosts, one at a time. They copy the data from the survivor.
#
# The cluster keeps its ID. A lost host that comes back learns from any member that it was removed, and exits.
# The old data stays on each host as DATA_DIR.before-RUN. Steps 2 to 4 are those of restore-v3, with keep_cluster.
playbook "recover-quorum-v3" {
  language    = 1
  version     = "1.0.0"
  description = "Continue with the data of a surviving member if the quorum is lost and there is no snapshot."
}

headline {
  text     = "continue with the database and the WAL of one surviving member${local.growing}; writes that it lacks are lost${local.raising}${local.remarks}"
  way_back = "the old data is set aside, not deleted"
}

include "recovery/options" {}
include "recovery/survivor" {}

locals {
  recovered = task.restore
  growing   = var.grow ? ", which serves first, and then add the others" : ", as a new cluster"
  raising   = var.keep_revision || var.revision_bump > 0 ? "" : "; the revision is raised unless nothing is lost"
  hosts     = [for h in local.reachable : h if contains(coalesce(var.hosts, local.reachable)[*].name, h.name)]

  # The survivor comes first. If it is not among the hosts, its data is restored on these.
  survivor     = host[task.best.host]
  keep_cluster = var.grow && (var.hosts == null || contains(local.hosts[*].name, task.best.host))
  others       = [for h in local.hosts : h if h.name != task.best.host]

  version_to_install = task.host_needs.version

  named_survivor  = var.survivor == null ? "" : var.survivor.name
  lacks_revisions = "the database lacks revisions, so salvage it with restore-v3, or name it as survivor to keep what is left"

  cluster_problems = length(task.before.problems) == 0 ? "It has no problems" : "Its problems: ${join("; ", task.before.problems)}"
}

phase "evidence" {
  description = "Find out what is left of the cluster. Nothing is changed."
  on_all      = local.reachable

  include "recovery/needs" {}

  task "etcd_remains" "before" {
    lost          = local.lost
    lost_members  = var.lost_members
    survivor      = var.survivor == null ? null : var.survivor.name
    even_if_other = var.even_if_other
  }

  include "recovery/hosts-answer" {}

  task "assert" "quorum_is_lost" {
    locked        = true
    condition     = !task.before.quorum
    error_message = "The cluster has a quorum (Q12): it is served by ${join(", ", task.before.serving)}. ${local.cluster_problems}."
  }

  include "data-parent" {}
  task "etcd_settings" "settings" { moves_log = true }
  include "recovery/settings-fit" {}
  include "recovery/certificates" {}

  # The database of a running member is locked, but its WAL can be read.
  task "etcd_data_dir" "data" {}
  include "recovery/other-sources" {}
}

phase "choose" {
  description = "Stop the surviving members, which cannot serve without a quorum, and compare their data."
  on_all      = local.reachable

  include "recovery/questions" {}

  task "confirm" "stop" {
    message = "Stop etcd on ${join(", ", local.reachable[*].name)}, to compare their data and continue with the latest?"
  }

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}

  task "systemd_unit" "halt" {
    state               = "masked"
    allow_downtime      = true
    only_without_quorum = length(task.before.other_ids) == 0
  }

  task "etcd_data_dir" "left" {
    wal_dir = task.settings[target.name].wal_dir == "" ? null : task.settings[target.name].wal_dir
  }

  task "etcd_survivor" "best" {
    host           = var.survivor == null ? null : var.survivor.name
    even_if_behind = var.even_if_behind
    copies         = [for d in task.left : d.copy]
    databases = { for name, d in task.left : name => {
      whole      = d.usable || (d.whole && name == local.named_survivor)
      revision   = d.revision
      applied    = d.applied
      keys_hash  = d.keys_hash
      cluster_id = d.cluster_id
    } }
    remains = [for name, d in task.left : {
      host     = name
      readable = d.log_readable && !d.locked && d.exists
      problem  = d.whole && !d.usable && name != local.named_survivor ? local.lacks_revisions : d.problem
      term     = d.term
      index    = d.index
      removed  = d.removed
      learner  = d.learner
    }]
  }

  rescue {
    # No data was changed, so members that were running may start again.
    task "systemd_unit" "release" {
      when  = contains(keys(task.halt), target.name)
      state = "unmasked"
    }

    # A member with damaged data was only being restarted by systemd, and would fail again.
    task "systemd_unit" "go_on" {
      when = (
        contains(keys(task.halt), target.name)
        && contains(task.before.running, target.name)
        && (task.data[target.name].locked || task.data[target.name].problem == "")
      )
      state = "started"
      wait  = false
    }
  }
}

phase "restore" {
  description = "Continue with the survivor's data, and add the other hosts."

  task "playbook" "restore" {
    source = "restore-v3.hcl"
    with = {
      snapshot      = cluster.on[task.best.host].data_dir
      snapshot_on   = local.survivor
      keep_cluster  = local.keep_cluster
      lost          = var.lost
      lost_members  = var.lost_members
      hosts         = local.keep_cluster ? concat([local.survivor], local.others) : var.hosts
      grow          = var.grow
      even_if_alarm = var.even_if_alarm
      quarantine    = var.quarantine
      revision_bump = var.revision_bump
      keep_revision = var.keep_revision
      go_back       = false
      prepare_hosts = false
      form_timeout  = var.form_timeout
    }
  }
}

output "survivor" {
  value       = task.best.host
  description = "The host whose data the cluster continues with."
}

include "recovery/outputs" {}
