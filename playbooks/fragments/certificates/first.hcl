# Where the first certificates of hosts come from.
variable "ca_file" {
  type        = string
  default     = null
  description = "The certificate of the authority, on this machine. New members are going to trust it; those that have TLS must trust it already."
}

include "certificates/signer" {}

variable "certificates" {
  type        = string
  default     = null
  description = "A folder on this machine with server.pem, server-key.pem, peer.pem and peer-key.pem, or the files that server_tls names, in a folder HOST or for all hosts."

  validation {
    condition     = var.ca_file != null || (var.certificates == null && var.sign_command == null && var.ca_key_file == null)
    error_message = "The members need the certificate of the authority too: --var ca_file=FILE."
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
  description = "Further names and addresses for all certificates, such as that of a load balancer."
}
