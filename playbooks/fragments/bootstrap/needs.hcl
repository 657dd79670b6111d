locals {
  preparing = {
    hosts   = [for h in cluster.members : merge(h, { member = local.as_listed[h.name] })]
    like    = local.names
    running = []
  }
  version_to_install = task.host_needs.version != "" ? task.host_needs.version : cluster.install.version
}

include "prepare/needs" {}
