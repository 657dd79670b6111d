variable "command" {
  default     = ""
  description = "A command for /bin/sh that runs on each host before its reboot. If it fails, the run stops."
}

variable "command_timeout" {
  default     = "30m"
  description = "How long the command may take on each host."
}

variable "boot_timeout" {
  default     = "15m"
  description = "How long each host may take until etcd is active again. After that, the run stops."
}

include "restart/options" {}
