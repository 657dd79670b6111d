task "etcd_health" "before_health" { hash = true }

task "assert" "all_healthy" {
  locked        = true
  condition     = task.before_health.ok
  error_message = "Nothing was changed, because not every member is healthy: ${join("; ", task.before_health.problems)}."
}

task "assert" "same_data" {
  locked        = true
  condition     = coalesce(task.before_health.hash_equal, true)
  error_message = "Nothing was changed, because the members do not have the same data: ${join("; ", task.before_health.problems)}."
}
