# As prepare/hosts, with the variables for certificates, which take precedence over the inventory.
task "playbook" "prepare_hosts" {
  when   = length(concat(local.lacking_etcd, local.lacking_certificates)) > 0
  source = "prepare-host.hcl"
  with   = merge(local.signing, { hosts = local.preparing.hosts, version = local.version_to_install })
}

locals {
  signing = {
    ca_file      = var.ca_file
    ca_key_file  = var.ca_key_file
    sign_command = var.sign_command
    certificates = var.certificates
    valid_for    = var.valid_for
    names        = compact(concat(var.names, [var.srv_domain]))
  }
}
