variable "offline" {
  default     = false
  description = "Stop each member while it is defragmented, so that its clients move to another member and keep their leases. Needs access to the hosts. By default a member keeps running, and its clients hang."
}
