variable "allow_downtime" {
  default     = false
  description = "Go on even if the cluster serves nobody while a member is away, as in a cluster of one or two members."
}

include "health-timeout" {}
