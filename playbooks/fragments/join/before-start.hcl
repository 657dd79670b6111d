# Lets etcd start on local.target.
include "join/own-file" {}

task "systemd_unit" "unmask" {
  on    = local.target
  state = "unmasked"
}

# Otherwise a flag that this release of etcd does not support would show up only as a failed start.
task "etcd_flags" "flags" {
  on = local.target
}
