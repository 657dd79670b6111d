# The files of a cluster that gets TLS, unless the inventory has server_tls.
variable "client_cert_auth" {
  default     = false
  description = "Require each client to present a certificate signed by the CA. Members always require certificates from each other."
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
    ca_file          = var.client_cert_auth ? local.ca : null
    client_cert_auth = var.client_cert_auth
  }
  for_peers = {
    peer_cert_file        = "${local.directory}/peer.pem"
    peer_key_file         = "${local.directory}/peer-key.pem"
    peer_ca_file          = local.ca
    peer_client_cert_auth = true
  }
  usual_files = merge(local.for_clients, local.for_peers)
}
