locals {
  opt_out = "To admit clients without a certificate, write client_cert_auth = false into the certificates or server_tls block, and remove ca_file from server_tls."
}

task "assert" "wants_tls" {
  condition = local.installs ? cluster.scheme == "https" : (
    var.ca_file == null && (local.clients_use_tls || cluster.scheme == "https" || !local.client_cert_auth)
  )
  error_message = "A cluster with TLS or client_cert_auth needs scheme = \"https\" in its cluster block, https in the URLs that the inventory states, and one of ca_key_file, sign_command and certificates. With a certificates block in the inventory, write ca_file there instead."
}

task "assert" "urls_have_tls" {
  condition = length(local.missing.advice) == 0
  error_message = join(" ", concat(
    ["The cluster should use TLS, but members would have http URLs."], local.missing.advice,
    local.installs ? [] : ["For a cluster without TLS, write scheme = \"http\" into the cluster block."],
    local.client_cert_auth ? ["Clients need certificates, and http would admit any client. ${local.opt_out}"] : [],
  ))
}

task "assert" "clients_need_certificates" {
  condition     = !local.client_cert_auth || length(local.open_to_all) == 0
  error_message = "Clients need certificates, but the inventory names no CA that verifies them on ${join(", ", local.open_to_all)}. Write cert_file, key_file and ca_file into a server_tls block. ${local.opt_out}"
}

# With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the member.
task "etcd_certificates" "certificates" {
  when   = !local.installs && !contains(local.lacking_certificates, target.name)
  member = local.members[target.name]
  peers  = flatten(cluster.members[*].member.peer_urls)
  domain = var.srv_domain

  postcondition {
    condition     = self.ok
    error_message = "The certificates of ${target.name} do not allow it to be a member: ${join("; ", self.problems)}."
  }
}
