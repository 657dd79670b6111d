variable "allow_downtime" {
  default     = false
  description = "Continue even if the cluster is unavailable while a member is down, as in a cluster of one or two members."
}

include "health-timeout" {}
