# For a playbook that shares checks with those that prepare hosts, and prepares none itself.
locals {
  lacking_etcd         = []
  lacking_certificates = []
}
