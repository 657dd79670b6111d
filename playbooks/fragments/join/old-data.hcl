variable "set_old_data_aside" {
  default     = false
  description = "Move existing etcd data on a new host aside. Otherwise existing data is an error. The data of a replaced member is always moved aside."
}
