playbook "first-certificates" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Give hosts the certificates that their members are going to use. Those that fit already stay. enable-tls and bootstrap call this playbook."
}

variable "hosts" {
  type        = list(host)
  description = "The hosts, each with the URLs and the server_tls that its member is going to have. A side without a certificate file is left out."
}

variable "ca_file" {
  type        = string
  default     = null
  nullable    = true
  description = "The certificate of the authority, on this machine. The members and this program are going to trust it."
}

variable "ca_key_file" {
  type        = string
  default     = null
  nullable    = true
  description = "The key of the authority in ca_file, on this machine. etcdplay signs with it."
}

variable "sign_command" {
  type        = string
  default     = null
  nullable    = true
  description = "A command on this machine that signs. It gets the request on stdin, and names and uses in ETCDPLAY_CERT_*. It prints the certificate."
}

variable "certificates" {
  type        = string
  default     = null
  nullable    = true
  description = "A folder on this machine with server.pem, server-key.pem, peer.pem and peer-key.pem, in a folder HOST or for all hosts."

  validation {
    condition = (
      var.ca_file != null || (var.certificates == null && var.sign_command == null && var.ca_key_file == null)
    )
    error_message = "The members need the certificate of the authority too: --var ca_file=FILE."
  }
}

variable "valid_for" {
  type        = string
  default     = null
  nullable    = true
  description = "How long signed certificates are valid, such as 8760h. Default: a year."
}

variable "names" {
  type        = list(string)
  default     = []
  description = "Further names and addresses for all certificates, such as that of a load balancer."
}

variable "trusted_by" {
  type        = list(object({ role = string, name = string, pem = string }))
  default     = []
  description = "Authorities that members run with, as from certificate_files. They have to accept the certificates."
}

locals {
  signs = var.ca_key_file != null || var.sign_command != null

  # If the inventory does not state server_tls, it is null until the members' hosts are read.
  no_files = {
    cert_file      = null, key_file = null, ca_file = null
    peer_cert_file = null, peer_key_file = null, peer_ca_file = null
  }
  files   = { for h in var.hosts : h.name => merge(local.no_files, h.member.server_tls) }
  unknown = [for h in var.hosts : h.name if h.member.server_tls == null]

  # etcd's gateway shows the server's certificate as a client's, if the member asks for one. What is signed here
  # always allows that.
  for_clients = { for h in var.hosts : h.name => {
    cert_file   = local.files[h.name].cert_file
    key_file    = local.files[h.name].key_file
    roles       = compact(["server", local.signs || local.files[h.name].ca_file != null ? "gateway" : ""])
    names       = concat(h.member.client_urls, var.names, local.own_names[h.name])
    common_name = h.name
  } }

  # A peer is accepted only from an address that its certificate has.
  for_peers = { for h in var.hosts : h.name => {
    cert_file   = local.files[h.name].peer_cert_file
    key_file    = local.files[h.name].peer_key_file
    roles       = compact(["peer", "peer-client"])
    names       = concat(h.member.peer_urls, [for name in var.names : name if local.signs], local.own_names[h.name])
    common_name = h.name
  } }

  wanted = { for h in var.hosts : h.name => [
    for w in [local.for_clients[h.name], local.for_peers[h.name]] : w if w.cert_file != null
  ] }
  own_names = { for h in var.hosts : h.name => [for n in [h.address, "localhost", "127.0.0.1"] : n if local.signs] }

  authorities = {
    for h in var.hosts : h.name => distinct(compact([local.files[h.name].peer_ca_file, local.files[h.name].ca_file]))
  }
}

phase "install" {
  description = "Make or send the certificates of all hosts, and then put them in their places."

  task "assert" "files_known" {
    condition = length(local.unknown) == 0
    error_message = join(" ", [
      "No certificate files are known for ${join(", ", local.unknown)}: no member that could be read has any.",
      "Add a server_tls block to the inventory. To turn TLS on, use enable-tls.",
    ])
  }

  task "certificate_stage" "staged" {
    on_each      = var.hosts
    wanted       = local.wanted[target.name]
    trusted_by   = var.trusted_by
    certificates = var.certificates
    sign_command = var.sign_command
    ca_file      = var.ca_file
    ca_key_file  = var.ca_key_file
    valid_for    = var.valid_for
    keep_for     = "24h"
    owner        = cluster.user
    group        = cluster.group
  }

  task "certificate_switch" "placed" {
    on_each = var.hosts
    wanted  = local.wanted[target.name]
    files   = task.staged[target.name].files
  }

  task "certificate_authority" "trusted" {
    on_each = var.hosts
    when    = var.ca_file != null && length(local.authorities[target.name]) > 0
    path    = local.authorities[target.name][0]
    from    = var.ca_file
  }

  task "certificate_authority" "trusted_for_clients" {
    on_each = var.hosts
    when    = var.ca_file != null && length(local.authorities[target.name]) > 1
    path    = local.authorities[target.name][1]
    from    = var.ca_file
  }
}
