variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Defragment members even if the cluster serves nobody meanwhile, as in a cluster of one or two members, or if a member is down."
}

include "health-timeout" {}
