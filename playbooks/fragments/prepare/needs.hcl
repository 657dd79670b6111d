# What the hosts lack, for prepare/hosts. Uses local.preparing: the hosts, the names of those that show how etcd is
# installed, and the versions that run.
include "prepare/survey" {}

locals {
  # The names of the hosts that prepare-host completes, and then checks itself.
  lacking_etcd         = local.may_prepare ? task.host_needs.install : []
  lacking_certificates = local.may_prepare ? task.host_needs.certificates : []
}
