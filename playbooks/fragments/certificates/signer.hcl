variable "ca_key_file" {
  type        = string
  default     = null
  description = "The key of the authority in ca_file, on this machine. etcdplay signs with it."
}

variable "sign_command" {
  type        = string
  default     = null
  description = "A command on this machine that signs. It gets the request on stdin, and names and uses in ETCDPLAY_CERT_*. It prints the certificate."
}
