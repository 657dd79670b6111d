playbook "stop-member" {
  language    = 1
  version     = "1.0.0"
  description = "Stop etcd on the hosts of members. They stay members and keep their data, and a reboot starts them again."
}

headline {
  text          = "stop etcd on ${join(", ", plan.hosts)}"
  way_back      = "run start-member"
  nothing_to_do = "etcd is stopped on these hosts"
}

variable "hosts" {
  type        = list(host)
  description = "The hosts whose members are stopped."

  validation {
    condition     = length(var.hosts) > 0
    error_message = "Name at least one host: --var hosts=node1,node2."
  }
}

variable "allow_downtime" {
  default     = false
  description = "Stop the members even if the cluster accepts no writes without them."
}

phase "stop" {
  description = "Stop etcd."
  on_all      = var.hosts

  # Reports credentials that the members refuse, instead of a quorum that is not known.
  task "etcd_service" "found" { when = !var.allow_downtime }

  task "systemd_unit" "stop_etcd" {
    state          = "stopped"
    allow_downtime = var.allow_downtime
  }
}
