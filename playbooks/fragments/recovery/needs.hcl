locals {
  preparing = {
    hosts   = local.hosts
    like    = local.reachable[*].name
    running = []
  }
}

include "prepare/needs" {}
