# Uses local.size, the number of members afterwards.
output "members" {
  value       = local.size
  description = "How many members the cluster has now."
}

output "tolerates" {
  value       = etcd::tolerance(local.size)
  description = "How many members may fail now before the cluster stops."
}
