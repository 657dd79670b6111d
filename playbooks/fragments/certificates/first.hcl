# Where the first certificates of hosts come from.
variable "ca_file" {
  type        = string
  default     = null
  description = "The CA certificate, on this machine. New members are going to trust it; those that have TLS must trust it already."
}

include "certificates/signer" {}

variable "certificates" {
  type        = string
  default     = null
  description = "A directory on this machine with server.pem, server-key.pem, peer.pem and peer-key.pem, or the files that server_tls names. Put the files of one host in a subdirectory HOST, and files for all hosts at the top level."

  validation {
    condition     = var.ca_file != null || (var.certificates == null && var.sign_command == null && var.ca_key_file == null)
    error_message = "The members need the CA certificate too: --var ca_file=FILE."
  }
}

variable "valid_for" {
  type        = string
  default     = null
  description = "How long signed certificates are valid, such as 8760h. Default: a year."
}

variable "names" {
  type        = list(string)
  default     = []
  description = "Additional names and addresses for all certificates, such as that of a load balancer."
}
