# For a playbook that shares checks with those that prepare hosts, and has no host left to prepare.
locals {
  lacking_etcd         = []
  lacking_certificates = []
}
