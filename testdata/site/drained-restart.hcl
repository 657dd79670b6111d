playbook "drained-restart" {
  language    = 1
  version     = "1.0.0"
  description = "Restart a member while the load balancer sends it no clients."
}

variable "member" {
  type        = host
  description = "The host whose etcd is restarted."
}

task "acme_drain" "out" {
  on      = var.member
  path    = "/etc/etcd-drained"
  drained = true
}

task "systemd_unit" "restart" {
  on    = var.member
  unit  = cluster.unit
  state = "restarted"
}

task "acme_drain" "back" {
  on      = var.member
  path    = "/etc/etcd-drained"
  drained = false
}
