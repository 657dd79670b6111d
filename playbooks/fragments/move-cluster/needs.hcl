locals {
  preparing = {
    hosts   = local.move.joining
    like    = local.move.present[*].name
    running = task.state.members[*].version
  }
  version_to_install = task.host_needs.version
}

include "prepare/needs" {}
