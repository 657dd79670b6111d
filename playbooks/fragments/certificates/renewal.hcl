# The source of the certificates that replace the current ones.
variable "certificates" {
  type        = string
  default     = null
  description = "A directory on this machine with the new certificates: HOST/NAME, or NAME for all hosts, named as on the host. You can omit a key that the host already has."
}

include "certificates/signer" {}
include "certificates/side" {}

variable "valid_for" {
  type        = string
  default     = null
  description = "How long signed certificates are valid, such as 8760h. Default: as long as the old ones, and at least a year."
}

variable "allow_changes" {
  default     = false
  description = "Accept certificates with another common name, or without names and key usages of the old ones that the members do not need."
}

variable "restart" {
  default     = false
  description = "Restart each member that gets new certificates, even if its settings do not show that etcd reads a copy of them."
}
