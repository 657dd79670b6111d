variable "as_learner" {
  default     = true
  description = "Add the new member as a learner, and promote it to a voter once it has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

include "join/old-data" {}
include "health-timeout" {}
