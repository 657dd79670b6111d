locals {
  preparing = {
    hosts   = local.hosts
    like    = local.reachable[*].name
    running = [task.before.version]
  }
}

include "prepare/needs" {}
