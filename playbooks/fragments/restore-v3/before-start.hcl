include "join/own-file" {}

task "etcd_flags" "flags" {}
task "systemd_unit" "release_restored" { state = "unmasked" }
