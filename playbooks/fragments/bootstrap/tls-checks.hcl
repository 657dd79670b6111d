task "assert" "wants_tls" {
  condition     = local.installs ? cluster.scheme == "https" : !var.client_cert_auth && var.ca_file == null
  error_message = "A cluster with TLS needs scheme = \"https\" in its cluster block, https in the URLs that the inventory states, and one of ca_key_file, sign_command and certificates. With a certificates block in the inventory, write ca_file and client_cert_auth there instead."
}

task "assert" "urls_have_tls" {
  condition = length(local.missing.advice) == 0
  error_message = join(" ", concat(
    ["The cluster should use TLS, but members would have http URLs."], local.missing.advice,
    local.installs ? [] : ["For a cluster without TLS, write scheme = \"http\" into the cluster block."],
  ))
}

task "assert" "clients_need_certificates" {
  condition     = !var.client_cert_auth || length(local.open_to_all) == 0
  error_message = "client_cert_auth would have no effect on ${join(", ", local.open_to_all)}, because server_tls takes precedence. Write ca_file and client_cert_auth = true into that block of the inventory."
}

# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the member.
task "etcd_certificates" "certificates" {
  when   = !local.installs && !contains(local.lacking_certificates, target.name)
  member = target.member
  peers  = flatten(cluster.members[*].member.peer_urls)
  domain = var.srv_domain

  postcondition {
    condition     = self.ok
    error_message = "The certificates of ${target.name} do not allow it to be a member: ${join("; ", self.problems)}."
  }
}
