# The options of recover-quorum-v3, which passes them on to restore-v3.
variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. All other hosts must be reachable, and their members are stopped."

  validation {
    condition     = alltrue([for h in var.lost : contains(cluster.members[*].name, h.name)])
    error_message = "Not a member of cluster ${cluster.name}: ${join(", ", setsubtract(var.lost[*].name, cluster.members[*].name))}."
  }

  validation {
    condition     = length(setsubtract(cluster.members[*].name, var.lost[*].name)) > 0
    error_message = "All members of cluster ${cluster.name} are listed as lost, so no host is left. A host whose data is damaged is not lost: remove it from the list. If all machines are gone, make new hosts the members in the inventory, and restore a backup with restore-v3."
  }
}

variable "grow" {
  default     = true
  description = "Continue on the survivor, then add the others one at a time. With false, all are restored in parallel as a new cluster with a new ID, and the data passes through this machine."
}

include "recovery/rare-options" {}

locals {
  lost      = var.lost[*].name
  reachable = [for h in cluster.members : h if !contains(local.lost, h.name)]
}
