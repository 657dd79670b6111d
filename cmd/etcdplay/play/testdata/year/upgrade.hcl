playbook "upgrade" {
  language    = 1
  description = "Leave a snapshot on a host, as the shipped playbook upgrade does."
}

variable "dir" {
  type        = string
  description = "The directory for the snapshot."
}

task "sample" "save" {
  on   = cluster.members[0]
  path = "${var.dir}/${cluster.name}-${run.id}.db"
}
