playbook "first-certificates" {
  language    = 1
  version     = "1.0.0"
  description = "Install on hosts the certificates that their members are going to use, and the CAs that the members trust. Existing certificates from the same CA are kept if they pass the checks. enable-tls and bootstrap call this playbook."
}

variable "hosts" {
  type        = list(host)
  description = "The hosts, each with the URLs and the server_tls that its member is going to have. A side (clients or peers) without a certificate file is skipped."
}

include "certificates/first" {}

variable "trusted_by" {
  type        = list(object({ role = string, name = string, pem = string }))
  default     = []
  description = "Additional CAs that have to accept the certificates, as returned by certificate_files."
}

include "certificates/side" {}

locals {
  signs  = var.ca_key_file != null || var.sign_command != null
  needs  = { for h in var.hosts : h.name => etcd::first_certificates(h, var.names, var.side, local.signs) }
  files  = { for name, n in local.needs : name => n.files }
  wanted = { for name, n in local.needs : name => n.wanted }

  # If the inventory does not state server_tls, it is null until the members' hosts are read.
  unknown = [for h in var.hosts : h.name if h.member.server_tls == null]
  in_use = [
    for name, all in local.wanted : name
    if anytrue([for w in all : contains(task.asked.in_use, "${name}:${w.cert_file}")])
  ]

  # A CA file that both sides share gets the peer CAs.
  one_file = [for name, f in local.files : name if f.ca_file != null && f.ca_file == f.peer_ca_file]

  # A side gets what the members trust there, and ca_file only if they trust nothing yet.
  trusts_peers   = task.asked.for_peers != "" || var.ca_file != null && var.side != "clients"
  trusts_clients = task.asked.for_clients != "" || var.ca_file != null && var.side != "peers"
}

phase "install" {
  description = "Create or upload the certificates of all hosts, then install them."
  on_each     = var.hosts

  task "assert" "files_known" {
    condition     = length(local.unknown) == 0
    error_message = "No certificate files are known for ${join(", ", local.unknown)}: no member that could be read has any. Add a server_tls block to the inventory. To turn TLS on, use enable-tls."
  }

  task "certificate_trust" "asked" { hosts = var.hosts[*].name }

  task "assert" "none_in_use" {
    locked        = true
    condition     = length(local.in_use) == 0
    error_message = "etcd runs with these certificates on ${join(", ", local.in_use)}. For members, use renew-certificates to get new certificates, or rotate-ca to change the CA. If that etcd is not a member, stop it first."
  }

  task "assert" "one_authority" {
    condition     = !task.asked.apart || var.ca_key_file == null || alltrue([for all in local.wanted : length(all) < 2])
    error_message = "The members have different CAs for peers and for clients. Run first-certificates twice, each time with the CA of that side: with --var side=peers, and with --var side=clients. Each side needs a key file of its own."
  }

  task "assert" "sides_stay_apart" {
    condition     = length(local.one_file) == 0 || !task.asked.apart || task.asked.for_clients == ""
    error_message = "The members have different CAs for peers and for clients, but ${join(", ", local.one_file)} would have one file for both. In the inventory, give ca_file and peer_ca_file of server_tls different paths."
  }

  task "certificate_stage" "staged" {
    wanted            = local.wanted[target.name]
    trusted_by        = concat(task.asked.trusted_by, var.trusted_by)
    peer_common_names = task.asked.peer_common_names
    certificates      = var.certificates
    sign_command      = var.sign_command
    ca_file           = var.ca_file
    ca_key_file       = var.ca_key_file
    valid_for         = var.valid_for
    keep_for          = "24h"
    owner             = cluster.user
    group             = cluster.group
  }

  task "certificate_switch" "placed" {
    wanted = local.wanted[target.name]
    files  = task.staged[target.name].files
  }

  task "certificate_authority" "trusted" {
    when = local.trusts_peers && local.files[target.name].peer_ca_file != null
    path = local.files[target.name].peer_ca_file
    pem  = task.asked.for_peers
    from = var.ca_file
  }

  task "certificate_authority" "trusted_for_clients" {
    when = local.trusts_clients && local.files[target.name].ca_file != null && !contains(local.one_file, target.name)
    path = local.files[target.name].ca_file
    pem  = task.asked.for_clients
    from = var.ca_file
  }
}

# For extensions.
locals {
  for_clients = { for name, n in local.needs : name => n.clients }
  for_peers   = { for name, n in local.needs : name => n.peers }
  no_files = {
    cert_file      = null, key_file = null, ca_file = null
    peer_cert_file = null, peer_key_file = null, peer_ca_file = null
  }
  sides     = { for name, f in local.files : name => f.key_file == f.peer_key_file ? "both" : var.side }
  own_names = { for h in var.hosts : h.name => [for n in [h.address, "localhost", "127.0.0.1"] : n if local.signs] }
}
