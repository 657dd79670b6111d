# Uses task.proof, of type etcd_health.
output "tolerates" {
  value       = etcd::without(task.proof.members, []).spare
  description = "How many members may fail now before the cluster stops."
}
