playbook "end-downgrade" {
  language    = 1
  version     = "1.0.0"
  description = "Cancel a downgrade that was left enabled before any member got the lower version. Until then, etcd accepts no new member and no upgrade."
}

headline {
  text          = "cancel the downgrade that was left enabled"
  nothing_to_do = "no downgrade is enabled"
}

include "short-timeout" {}

locals {
  # The members that run the version to which the cluster goes back.
  lowered = [for m in task.releases.members : m if m.version != "" && startswith(m.version, "${task.releases.downgrade}.")]
  done    = length(local.lowered) == length(task.releases.members)
}

phase "survey" {
  description = "Check that no member runs the lower version yet."

  task "etcd_health" "releases" { require = "quorum" }

  # etcd finishes a downgrade by itself once all members run the lower version.
  task "assert" "not_begun" {
    locked        = true
    condition     = length(local.lowered) == 0 || local.done
    error_message = "The downgrade to ${task.releases.downgrade} has started: ${join(", ", local.lowered[*].name)} got that version. Finish it with `etcdplay run downgrade --var to=${concat(local.lowered[*].version, [""])[0]}`."
  }
}

phase "cancel" {
  description = "Cancel the downgrade, and wait until the cluster has its former version again. With a member down, the version changes once that member is back."

  task "etcd_downgrade" "cancel" { timeout = var.health_timeout }
}
