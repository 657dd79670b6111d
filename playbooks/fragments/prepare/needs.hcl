# What the hosts lack, for prepare/hosts. Uses local.preparing: the hosts, the names of those that show how etcd is
# installed, and the versions that run.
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

  # The names of the hosts that prepare-host completes, and then checks itself.
  lacking_etcd         = local.may_prepare ? task.host_needs.install : []
  lacking_certificates = local.may_prepare ? task.host_needs.certificates : []
}

task "etcd_needs" "host_needs" {
  when    = var.prepare_hosts
  hosts   = local.preparing.hosts
  like    = local.preparing.like
  running = local.preparing.running
}

task "assert" "hosts_have_etcd" {
  when          = var.prepare_hosts
  condition     = task.host_needs.refusal == ""
  error_message = task.host_needs.refusal
}
