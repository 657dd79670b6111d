# Checks that the members on the hosts of the phase could rejoin after a restart.
locals { unfit = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]]) }

# etcd reads CAs only when it starts, so files that were replaced meanwhile may no longer work.
task "etcd_certificates" "certificates" {
  member    = target.member
  peers     = flatten([for m in task.before.members : m.peer_urls if m.id != local.members[target.name].id])
  valid_for = "1h"
}

task "assert" "certificates_fit" {
  condition     = length(local.unfit) == 0
  error_message = "Nothing was changed, because these members could not rejoin after their restart: ${join("; ", local.unfit)}."
}
