variable "to" {
  type        = string
  description = "The new data directory, such as /mnt/ssd/etcd. It must be new or empty, and its disk must be mounted."
}

variable "copy_timeout" {
  default     = "1h"
  description = "How long it may take to copy and verify the data of one member."
}

locals { to = trimsuffix(var.to, "/") }

include "restart/options" {}
