variable "endpoints" {
  type        = list(string)
  default     = null
  description = "Client URLs of members that stay. Default: those of the inventory's members."
}
