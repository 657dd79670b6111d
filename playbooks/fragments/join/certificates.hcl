# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
# Uses local.target, the URLs in local.peers, and local.lacking_certificates.
task "etcd_certificates" "certificates" {
  when   = length(local.lacking_certificates) == 0
  member = local.target.member
  peers  = local.peers

  postcondition {
    condition     = self.ok
    error_message = "The certificates of ${local.target.name} do not allow it to join: ${join("; ", self.problems)}. Install new ones from your CA: `etcdplay run first-certificates --var hosts=${local.target.name} --var ca_file=ca.pem --var ca_key_file=ca-key.pem`. With a certificates block in the inventory, missing ones are installed for you."
  }
}
