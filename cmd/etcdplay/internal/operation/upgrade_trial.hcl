# init plans this playbook, and never runs it. It has the tasks of upgrade that depend on how etcd is installed. A plan of
# upgrade itself would download the new version.
playbook "upgrade" {
  language = 1
}

variable "running" { type = string }
variable "next" { type = string }

phase "trial" {
  on_all = cluster.members

  task "etcd_settings" "installed" {}

  task "etcd_program" "present" {
    version = task.installed[target.name].version == "" ? var.running : task.installed[target.name].version
  }

  task "exec" "writable" {
    on_all        = cluster.members
    when          = task.present[target.name].how == "binary"
    read_only     = true
    argv          = ["test", "-w", ".${dirname(task.installed[target.name].program)}"]
    success_codes = [0, 1]

    postcondition {
      condition     = self.exit_code == 0
      error_message = "The binary ${task.installed[target.name].program} on ${target.name} cannot be replaced, because its directory is read-only for the login user."
    }
  }

  task "etcd_configure" "tag" { version = var.next }

  # Only under Compose can a stop lose something that the files lack.
  task "systemd_unit" "stop" {
    when           = startswith(cluster.unit, "compose:")
    state          = "stopped"
    allow_downtime = true
  }
}
