locals {
  preparing = {
    hosts   = cluster.members
    like    = local.names
    running = []
  }
  version_to_install = task.host_needs.version != "" ? task.host_needs.version : cluster.install.version
}

include "prepare/needs" {}
