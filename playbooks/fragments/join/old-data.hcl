variable "set_old_data_aside" {
  default     = false
  description = "Move existing etcd data on a new host aside. Otherwise such data is an error. That of a replaced member is always moved aside."
}
