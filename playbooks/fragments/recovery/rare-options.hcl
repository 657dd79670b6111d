# The options of restore-v3 and recover-quorum-v3 that few runs need.
variable "hosts" {
  type        = list(host)
  default     = null
  description = "The hosts that the restored cluster runs on, chosen from the inventory's members. Default: all that are not lost."

  validation {
    condition     = length(coalesce(var.hosts, cluster.members)) > 0
    error_message = "hosts is empty. List at least one host, or leave the variable out."
  }
}

include "recovery/lost-members" {}
include "recovery/other-cluster" {}

variable "even_if_alarm" {
  default     = false
  description = "Succeed even if the data has an alarm, so that the new cluster refuses writes. The output alarms then says so. A recovery on the survivor drops all alarms, and needs this only if CORRUPT names that member."
}

variable "quarantine" {
  default     = false
  description = "Keep clients out until the cluster is verified: etcd listens on another port until then. Afterwards the members are restarted on their normal port, one at a time."
}

variable "revision_bump" {
  default     = 0
  description = "Raise the revision by this number, and mark all earlier revisions as compacted. It has to be above the number of writes since the snapshot. With 0, the new revision is derived from the time, and has 14 digits."
}

variable "keep_revision" {
  default     = false
  description = "Keep the revision and the lease IDs of the snapshot. Clients that keep running then miss changes and may share a lock, so restart them all."

  validation {
    condition     = !var.keep_revision || var.revision_bump == 0
    error_message = "keep_revision and revision_bump contradict each other. Leave one of them out."
  }
}

variable "form_timeout" {
  default     = "5m"
  description = "How long the restored members may take to find each other and become healthy. The default counts only the time without progress; a value that you set limits the total."
}
