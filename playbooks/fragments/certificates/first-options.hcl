include "certificates/first" {}

variable "trusted_by" {
  type        = list(object({ role = string, name = string, pem = string }))
  default     = []
  description = "Additional CAs that have to accept the certificates, as returned by certificate_files."
}

include "certificates/side" {}
