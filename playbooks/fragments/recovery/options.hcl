# The options of restore-v3 and recover-quorum-v3.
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

variable "hosts" {
  type        = list(host)
  default     = null
  description = "The hosts that the restored cluster runs on, chosen from the inventory's members. Default: all that are not lost."

  validation {
    condition     = length(coalesce(var.hosts, cluster.members)) > 0
    error_message = "hosts is empty. List at least one host, or leave the variable out."
  }
}

variable "grow" {
  default     = false
  description = "Restore only the first host, then add the others one at a time. Otherwise all are restored in parallel from the same snapshot, which is faster."
}

include "recovery/lost-members" {}
include "recovery/other-cluster" {}

variable "even_if_alarm" {
  default     = false
  description = "Succeed even if the data has an alarm, so that the new cluster refuses writes. The output alarms then says so."
}

variable "quarantine" {
  default     = false
  description = "Keep clients out until the cluster is verified: etcd listens on another port until then. Afterwards the members are restarted on their normal port, one at a time."
}

variable "revision_bump" {
  default     = 0
  description = "Raise the revision by this number and mark all earlier revisions as compacted, so that clients never see the revision go back. 1000000000 covers a week at 1,500 writes per second. Required if clients that watch continue to run. With 0, it is raised only if the snapshot has Kubernetes keys, by an amount calculated from the current time."
}

variable "keep_revision" {
  default     = false
  description = "Do not raise the revision, even if the snapshot has Kubernetes keys. API servers then give wrong answers until they are restarted."

  validation {
    condition     = !var.keep_revision || var.revision_bump == 0
    error_message = "keep_revision and revision_bump contradict each other. Leave one of them out."
  }
}

variable "form_timeout" {
  default     = "5m"
  description = "How long the restored members may take to find each other and become healthy. The default counts only the time without progress; a value that you set limits the total."
}

locals {
  lost      = var.lost[*].name
  reachable = [for h in cluster.members : h if !contains(local.lost, h.name)]
}
