variable "even_if_other" {
  default     = false
  description = "Continue even if etcd of another cluster runs on hosts of members. It is stopped with the others, and its data is set aside."
}
