# Whether the member in local.own may be restarted, and the message if not.
locals {
  voters         = length([for m in task.before_health.members : m if !m.learner])
  can_restart    = var.allow_downtime || etcd::tolerance(local.voters) > 0 || local.own.learner
  too_few_voters = "The cluster has only ${local.voters == 1 ? "one voter" : "two voters, and needs both"}"
  downtime       = "${local.too_few_voters}, so it is unavailable while a member restarts. To accept that, use --var allow_downtime=true."
}
