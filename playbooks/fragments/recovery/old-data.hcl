# What the hosts have left of the old cluster. Uses task.before and task.data.
locals {
  own_data = { for name, d in task.data : name => d if !contains(task.before.other, name) }

  # Empty unless a member answers, or all data agrees.
  data_ids = distinct(compact([for d in local.own_data : d.cluster_id]))
  old_id   = task.before.cluster_id == "" && length(local.data_ids) == 1 ? local.data_ids[0] : task.before.cluster_id
}
