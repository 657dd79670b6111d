locals {
  preparing = {
    hosts   = local.hosts
    like    = local.reachable[*].name
    running = []

    restores = true
  }
}

include "prepare/needs" {}
