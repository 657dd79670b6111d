# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
# Uses local.target, and the URLs in local.peers.
task "etcd_certificates" "certificates" {
  member = local.target.member
  peers  = local.peers

  postcondition {
    condition     = self.ok
    error_message = "The certificates of ${local.target.name} do not allow it to join: ${join("; ", self.problems)}. Install new ones with the playbook first-certificates."
  }
}
