# The files of a cluster that gets TLS, unless the inventory has server_tls. Uses local.client_cert_auth.
variable "client_cert_auth" {
  type        = bool
  default     = null
  description = "Require each client to present a certificate signed by the CA. Default: client_cert_auth of the inventory; without it, true only for a new cluster that has no auth block. Members always require certificates from each other."

  validation {
    condition     = var.client_cert_auth != false || cluster.client_cert_auth != true
    error_message = "The inventory requires client certificates. To do without them, write client_cert_auth = false there, and remove ca_file from server_tls."
  }
}

variable "directory" {
  type        = string
  default     = null
  description = "The directory for the certificates on the hosts, unless the inventory has server_tls. A container has to see it at the same path. Default: /etc/etcd-tls; on Container Linux /etc/ssl/certs/etcd."

  validation {
    condition     = alltrue([for d in compact([var.directory]) : startswith(d, "/") && !endswith(d, "/")])
    error_message = "Write directory as an absolute path without a slash at its end, such as /etc/etcd-tls."
  }
}

locals {
  directory = coalesce(var.directory, cluster.unit == "etcd-member.service" ? "/etc/ssl/certs/etcd" : "/etc/etcd-tls")
  ca        = "${local.directory}/ca.pem"
  for_clients = {
    cert_file        = "${local.directory}/server.pem"
    key_file         = "${local.directory}/server-key.pem"
    ca_file          = local.client_cert_auth ? local.ca : null
    client_cert_auth = local.client_cert_auth
  }
  for_peers = {
    peer_cert_file        = "${local.directory}/peer.pem"
    peer_key_file         = "${local.directory}/peer-key.pem"
    peer_ca_file          = local.ca
    peer_client_cert_auth = true
  }
  usual_files = merge(local.for_clients, local.for_peers)
}
