variable "ca_key_file" {
  type        = string
  default     = null
  description = "The private key of the CA in ca_file, on this machine. etcdplay signs with it."
}

variable "sign_command" {
  type        = string
  default     = null
  description = "A command on this machine that signs certificates. It gets the CSR on stdin, and the names and key usages in ETCDPLAY_CERT_*. It prints the certificate."
}
