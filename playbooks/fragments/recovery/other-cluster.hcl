variable "even_if_other" {
  default     = false
  description = "Go on even if etcd of another cluster runs on hosts of members. It is stopped with the others, and its data is set aside."
}
