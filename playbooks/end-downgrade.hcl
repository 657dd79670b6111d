playbook "end-downgrade" {
  language    = 1
  version     = "1.0.0"
  description = "Cancel a downgrade that was left enabled before any member got the lower release. Until then, etcd takes no new member and no upgrade."
}

headline {
  text          = "cancel the downgrade that was left enabled"
  nothing_to_do = "no downgrade is enabled"
}

include "short-timeout" {}

locals {
  # The members that run the release to which the cluster goes back.
  lowered = [for m in task.releases.members : m if m.version != "" && startswith(m.version, "${task.releases.downgrade}.")]
  done    = length(local.lowered) == length(task.releases.members)
}

phase "survey" {
  description = "Check that no member runs the lower release yet."

  task "etcd_health" "releases" { require = "quorum" }

  # etcd ends a downgrade by itself once all members run the lower release.
  task "assert" "not_begun" {
    locked        = true
    condition     = length(local.lowered) == 0 || local.done
    error_message = "The downgrade to ${task.releases.downgrade} has begun: ${join(", ", local.lowered[*].name)} got that release. Finish it with `etcdplay run downgrade --var to=${concat(local.lowered[*].version, [""])[0]}`."
  }
}

phase "cancel" {
  description = "Cancel the downgrade, and wait until the cluster has its former version again. With a member down, that follows once it is back."

  task "etcd_downgrade" "cancel" { timeout = var.health_timeout }
}
