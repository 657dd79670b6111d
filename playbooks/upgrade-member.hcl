playbook "upgrade-member" {
  language    = 1
  version     = "1.0.0"
  description = "Change the etcd version of one member. If the member does not come back, its old binary and settings are restored. upgrade and downgrade call this playbook for each member."
}

variable "to" {
  type        = string
  description = "The version that the member has to run, such as 3.6.16."
}

variable "heir" {
  type        = host
  default     = null
  description = "The host whose member takes over if this one leads. Default: the voter with the highest raft index."
}

variable "clear_log" {
  default     = false
  description = "First restart the member so that it takes a raft snapshot. Needed if the WAL has requests that the new version refuses."
}

include "upgrade/source" {}
include "restart/options" {}
include "restart/downtime" {}

locals {
  present = join("", [for m in task.before_health.members : m.version if m.id == local.own.id])
  restart = task.configure.restart || local.present != var.to
  heir    = var.heir == null ? null : etcd::member_for(task.before.members, var.heir).id

  # For the rescues. A restart that was refused has changed nothing, and a reboot may have taken its place.
  cleared   = task.save.status != "skipped" && coalesce(task.save.changed, true)
  restarted = task.restart.status != "skipped" && coalesce(task.restart.changed, true) || local.runs_new
  seen      = coalesce(task.seen.members, [])
  old       = [for v in [task.program.from] : v if v != null && v != "" && v != var.to]
  runs_new  = length(local.old) > 0 && anytrue([for m in local.seen : m.version == var.to if m.id == local.own.id])

  # A member goes back only if it can be stopped first: while it runs, the cluster can move on.
  serving  = [for m in local.seen : m.id if m.serves && !m.learner]
  may_stop = var.allow_downtime || !contains(local.serving, local.own.id) || length(local.serving) > etcd::quorum(local.voters)

  # There is no way back once the change is final, nor to a binary of another minor version than the one that ran.
  ran     = [for v in [task.program.running] : "${version_minor(v)}." if v != null && v != ""]
  old_ran = anytrue([for v in local.old : alltrue([for r in local.ran : startswith(v, r)])])
  has_old = local.old_ran && task.configured.status != "ok" && task.done.status != "ok"

  # Whether the cluster has moved on to a version whose data the old binary cannot read: before the stop, and after it.
  before_stop = [for c in [task.seen.version] : c if c != null && c != ""]
  after_stop  = [for c in [task.now.version] : c if c != null && c != ""]

  moved      = anytrue(flatten([for v in local.old : [for c in local.before_stop : version_matches(v, "< ${c}")]]))
  moved_late = anytrue(flatten([for v in local.old : [for c in local.after_stop : version_matches(v, "< ${c}")]]))
  final      = local.moved || local.moved_late
  keeps      = task.stop.status != "failed" && task.old_program.status == "skipped"
}

phase "survey" {
  description = "Check that the other members are healthy."

  include "restart/one-member" {}
}

phase "clear" {
  description = "Make the member take a raft snapshot, so that the new binary does not replay older WAL entries."
  when        = var.clear_log && local.present != var.to
  on          = var.member

  # With this setting, etcd takes a raft snapshot as soon as it has started.
  task "etcd_configure" "snapshot_soon" {
    settings = { snapshot-count = "1" }
    keep     = true
  }

  task "assert" "may_restart" {
    condition     = local.can_restart
    error_message = local.downtime
  }

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "lead_elsewhere" {
    from = local.own.id
    to   = local.heir
  }

  task "systemd_unit" "save" {
    state          = "restarted"
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  task "etcd_health" "saved" {
    wait_for = "serving"
    timeout  = var.health_timeout
  }

  task "etcd_configure_undo" "as_before" {}

  rescue {
    task "etcd_configure_undo" "own_settings" {}

    # A member that was restarted would keep taking a raft snapshot for each change.
    task "systemd_unit" "go_on" {
      state          = local.cleared ? "restarted" : "started"
      allow_downtime = var.allow_downtime
      timeout        = var.health_timeout
    }
  }
}

phase "change" {
  description = "Change the settings and the binary, and restart the member if it does not run this version yet."
  on          = var.member

  # Neighbouring minor versions understand these settings alike, so the old binary could still start with them.
  task "etcd_configure" "configure" {
    version = var.to
    keep    = true
  }

  task "assert" "keeps_quorum" {
    when          = local.restart
    condition     = local.can_restart
    error_message = local.downtime
  }

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "hand_over" {
    when = local.restart
    from = local.own.id
    to   = local.heir
  }

  task "etcd_program" "program" {
    version = var.to
    source  = var.source
    sha256  = var.sha256
  }

  task "systemd_unit" "restart" {
    when           = task.program.restart || local.restart
    state          = "restarted"
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  # Only this member counts here: if another one fails, the version of this one is not the reason.
  task "etcd_health" "serves" {
    when     = task.program.restart || local.restart
    wait_for = "serving"
    members  = [local.own.id]
    version  = var.to
    timeout  = var.health_timeout
  }

  task "etcd_configure_done" "configured" { when = task.configure.changed }
  task "etcd_program_done" "done" { when = task.program.changed }

  rescue {
    task "systemd_journal" "why" { lines = 50 }

    task "etcd_health" "seen" {}

    task "systemd_unit" "stop" {
      when           = local.restarted && local.has_old && local.may_stop && !local.moved
      state          = "stopped"
      allow_downtime = var.allow_downtime
      timeout        = "5m" # systemd waits 90 s for a process that hangs
    }

    # Shortly after the last member runs a version, the others rely on it. Then only the new binary and its settings
    # can bring the member back.
    task "etcd_health" "now" {}

    task "etcd_program_undo" "old_program" {
      when = !local.final && (task.stop.status == "ok" || task.stop.status == "skipped" && !local.restarted)
    }

    task "etcd_configure_undo" "old_settings" { when = task.old_program.status == "ok" }
    task "etcd_program_done" "new_program" { when = local.keeps }
    task "etcd_configure_done" "new_settings" { when = local.keeps }

    # A member that was not stopped runs as before, unless it has failed, or still takes raft snapshots to clear
    # its WAL.
    task "systemd_unit" "start_again" {
      when = task.stop.status == "ok" || task.stop.status == "skipped" && (
        local.cleared
        || local.restarted
        || coalesce(task.old_program.changed, false)
        || coalesce(task.old_settings.changed, false)
      )
      state = (
        local.cleared && task.stop.status == "skipped" && !local.restarted && !local.final ? "restarted" : "started"
      )
      allow_downtime = var.allow_downtime
      timeout        = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that the whole cluster is healthy again."

  task "etcd_health" "after" {
    when     = task.program.restart || local.restart
    wait_for = "serving"
    timeout  = var.health_timeout
  }
}

output "changed" {
  value       = task.program.changed || task.configure.changed
  description = "Whether a file of the host had to be changed."
}
