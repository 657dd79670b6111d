# Reads what the hosts lack, and refuses what the inventory does not allow to install. Uses local.preparing.
variable "prepare_hosts" {
  default     = true
  description = "Install etcd and certificates on hosts that lack them, as far as the inventory's install and certificates blocks allow."
}

locals {
  # A copy or an extension may lack the task that installs, and then needs the checks for a bare host.
  may_prepare = (
    var.prepare_hosts && contains(run.tasks, "prepare_hosts")
    && (cluster.install.allowed || cluster.certificates.ca_file != null)
  )
}

task "etcd_needs" "host_needs" {
  when    = var.prepare_hosts
  hosts   = local.preparing.hosts
  like    = local.preparing.like
  running = local.preparing.running

  restores = lookup(local.preparing, "restores", false)
}

task "assert" "hosts_have_etcd" {
  when          = var.prepare_hosts
  condition     = task.host_needs.refusal == ""
  error_message = task.host_needs.refusal
}
