variable "as_learner" {
  type        = bool
  default     = true
  description = "Add the new member as a learner, and promote it to a voter once its log has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

variable "set_old_data_aside" {
  type        = bool
  default     = false
  description = "Move existing etcd data on a new host aside. Otherwise such data is an error. That of a replaced member is always moved aside."
}

include "health-timeout" {}
