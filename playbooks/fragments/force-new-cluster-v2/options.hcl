# For copies of earlier releases. The current force-new-cluster-v2.hcl has these blocks itself.
variable "lost" {
  type        = list(host)
  default     = []
  description = "Members whose machines are permanently lost. They are not contacted. Every other member must be reachable, so that it can be kept from starting again."

  validation {
    condition     = !contains(var.lost[*].name, var.survivor.name)
    error_message = "${var.survivor.name} cannot be both the survivor and lost."
  }

  validation {
    condition     = length(setsubtract(var.lost[*].name, cluster.members[*].name)) == 0
    error_message = "Not members of cluster ${cluster.name}: ${join(", ", setsubtract(var.lost[*].name, cluster.members[*].name))}."
  }
}

variable "rejoin" {
  type        = list(host)
  default     = []
  description = "Hosts to add as members afterwards, in this order. They may be former members, whose old data is moved aside, or other hosts."

  validation {
    condition = (
      !contains(var.rejoin[*].name, var.survivor.name)
      && length(setsubtract(var.lost[*].name, var.rejoin[*].name)) == length(var.lost)
    )
    error_message = "The survivor and lost hosts cannot rejoin."
  }

  validation {
    condition     = length(distinct(var.rejoin[*].name)) == length(var.rejoin)
    error_message = "A host is listed twice: ${join(", ", var.rejoin[*].name)}."
  }
}

variable "backup_dir" {
  default     = "/var/lib/etcd_backup"
  description = "Where the backup of the survivor is saved, in a directory named after the run."
}

variable "etcdctl" {
  type        = string
  default     = null
  description = "The path of etcdctl on the survivor, from the same version as its etcd. Default: searched in the usual directories."
}

variable "proxy_hosts" {
  type        = list(host)
  default     = []
  description = "Hosts that may run etcd proxies, in addition to the members' hosts. The output shows what each proxy needs."
}

variable "even_if_healthy" {
  default     = false
  description = "Continue even if the cluster has a quorum, and drop its healthy members."
}

variable "even_if_behind" {
  default     = false
  description = "Continue even if another readable member has a longer WAL than the survivor."
}

include "recovery/lost-members" {}
include "health-timeout" {}
