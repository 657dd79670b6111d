# For repair: deals with what a run of another machine has left on the hosts.
variable "left_by" {
  type        = string
  default     = null
  description = "The ID of a run of another machine whose masks may be removed. `etcdplay check` prints it where that is safe."
}

variable "left_files" {
  default     = ""
  description = "If that run was changing settings or the binary: keep the new files, or revert to the old ones. unforce removes the drop-in of force-new-cluster-v2, and starts nothing."

  validation {
    condition     = var.left_files == "" || (contains(["keep", "revert", "unforce"], var.left_files) && var.left_by != null)
    error_message = "left_files must be keep, revert or unforce, and needs the ID of a run in left_by."
  }
}

locals {
  left_jobs = {
    keep    = "keep the new files of the unfinished run, and start etcd if it is down,"
    revert  = "put back the files from before the unfinished run, and start etcd if it is down,"
    unforce = "remove the drop-in that forces a new cluster"
  }
  left_job = lookup(local.left_jobs, var.left_files, "start etcd")
}

phase "keep_left" {
  description = "Make the settings and the binary of the unfinished run final."
  when        = var.left_files == "keep"
  on_all      = var.hosts

  task "etcd_program_done" "keep_binary" { run = var.left_by }
  task "etcd_configure_done" "keep_settings" { run = var.left_by }
}

phase "revert_left" {
  description = "Put back the binary and the settings from before the unfinished run."
  when        = var.left_files == "revert"
  on_all      = var.hosts

  task "etcd_program_undo" "old_binary" { run = var.left_by }
  task "etcd_configure_undo" "old_settings" { run = var.left_by }
}

phase "end_force" {
  description = "Remove the drop-in that forces a new cluster."
  when        = var.left_files == "unforce"
  on_all      = var.hosts

  task "systemd_dropin" "force_off" {
    name    = "98-force-new-cluster.conf"
    runtime = true
    state   = "absent"
  }
}
