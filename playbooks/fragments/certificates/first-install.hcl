# Installs what first-checks has found, on the hosts of the phase.
task "certificate_stage" "staged" {
  wanted            = local.wanted[target.name]
  trusted_by        = concat(task.asked.trusted_by, var.trusted_by)
  peer_common_names = task.asked.peer_common_names
  certificates      = var.certificates
  sign_command      = var.sign_command
  ca_file           = var.ca_file
  ca_key_file       = var.ca_key_file
  valid_for         = var.valid_for
  keep_for          = "24h"
  owner             = cluster.user
  group             = cluster.group
}

task "certificate_switch" "placed" {
  wanted = local.wanted[target.name]
  files  = task.staged[target.name].files
}

task "certificate_authority" "trusted" {
  when = local.trusts_peers && local.files[target.name].peer_ca_file != null
  path = local.files[target.name].peer_ca_file
  pem  = task.asked.for_peers
  from = local.ca_file
}

task "certificate_authority" "trusted_for_clients" {
  when = local.trusts_clients && local.files[target.name].ca_file != null && !contains(local.one_file, target.name)
  path = local.files[target.name].ca_file
  pem  = task.asked.for_clients
  from = local.ca_file
}
