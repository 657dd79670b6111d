# Lets etcd start on the host of the phase.
include "join/own-file" {}

task "systemd_unit" "unmask" { state = "unmasked" }

# Otherwise a flag that this version of etcd does not support would show up only as a failed start.
task "etcd_flags" "flags" {}
