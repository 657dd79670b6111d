# Which certificates the hosts in local.certified need, and whether they may get them.
locals {
  ca_file   = var.ca_file != null ? var.ca_file : cluster.certificates.ca_file
  all_names = distinct(concat(var.names, cluster.certificates.names))

  signs  = var.ca_file == null ? cluster.certificates.signs : var.ca_key_file != null || var.sign_command != null
  needs  = { for h in local.certified : h.name => etcd::first_certificates(h, local.all_names, var.side, local.signs) }
  files  = { for name, n in local.needs : name => n.files }
  wanted = { for name, n in local.needs : name => n.wanted }

  # If the inventory does not state server_tls, it is null until the members' hosts are read.
  unknown = [for h in local.certified : h.name if h.member.server_tls == null]
  in_use = [
    for name, all in local.wanted : name
    if anytrue([for w in all : contains(task.asked.in_use, "${name}:${w.cert_file}")])
  ]

  # A CA file that both sides share gets the peer CAs.
  one_file = [for name, f in local.files : name if f.ca_file != null && f.ca_file == f.peer_ca_file]

  # A side gets what the members trust there, and ca_file only if they trust nothing yet.
  trusts_peers   = task.asked.for_peers != "" || local.ca_file != null && var.side != "clients"
  trusts_clients = task.asked.for_clients != "" || local.ca_file != null && var.side != "peers"
}

task "assert" "files_known" {
  condition     = length(local.unknown) == 0
  error_message = "No certificate files are known for ${join(", ", local.unknown)}: no member that could be read has any. Add a server_tls block to the inventory. To turn TLS on, use enable-tls."
}

task "certificate_trust" "asked" { hosts = local.certified[*].name }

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
