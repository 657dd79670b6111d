locals { bad_certificates = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]]) }

# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the member.
task "etcd_certificates" "certificates" {
  on_all    = [for h in local.hosts : h if !contains(local.lacking_certificates, h.name)]
  member    = target.member
  alone     = length(local.hosts) == 1
  valid_for = "1h"
}

task "assert" "certificates_fit" {
  condition     = alltrue([for name, r in task.certificates : r.ok])
  error_message = "The certificates do not allow these hosts to run the restored cluster: ${join("; ", local.bad_certificates)}. Install new ones from your CA: `etcdplay run first-certificates --var hosts=${join(",", [for name, r in task.certificates : name if !r.ok])} --var ca_file=ca.pem --var ca_key_file=ca-key.pem`. With a certificates block in the inventory, missing ones are installed for you."
}
