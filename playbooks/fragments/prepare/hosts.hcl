# Installs what prepare/needs has found missing. Uses local.version_to_install.
task "playbook" "prepare_hosts" {
  when   = length(concat(local.lacking_etcd, local.lacking_certificates)) > 0
  source = "prepare-host.hcl"
  with = {
    hosts   = local.preparing.hosts
    like    = local.preparing.like
    version = local.version_to_install
  }
}
