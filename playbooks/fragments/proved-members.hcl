# Uses task.proof, of type etcd_health.
include "proved-tolerance" {}

output "inventory_members" { value = etcd::inventory_members(cluster.members[*].name, task.proof.members[*].host) }
