playbook "upgrade" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Take the cluster to another version of etcd, through the releases in between, one member at a time, the leader last. A member that does not come back gets its old program again."
}

headline {
  text = "etcd ${join(" and ", plan.versions)} → ${join(" → ", task.check.path)}, one member at a time"
  way_back = join("; ", compact([
    anytrue([
      for v in task.check.path : version_matches(v, ">= 3.6.0-0") if version_minor(v) != version_minor(plan.versions[0])
    ]) ? "downgrade, by one release at a time, as far as 3.5" : "",
    task.snapshot.status == "skipped" ? "no snapshot is taken" : "restore-v3 with the snapshot, losing later writes",
  ]))
  nothing_to_do = "all members run etcd ${join(" and ", plan.versions)} already"
}

variable "to" {
  type        = string
  description = "The version, such as 3.7.3. With 3.7, the newest known version of that release."
}

variable "source" {
  type        = string
  default     = null
  nullable    = true
  description = "The program: a path on this machine or a URL, of a binary or a release archive, such as /srv/etcd/{version}/etcd; {arch} is the architecture, such as amd64. Default: the package manager of the hosts if etcd is from a package, else the archives of the etcd project. Containers get their image as before."
}

variable "sha256" {
  type        = string
  default     = null
  nullable    = true
  description = "The SHA-256 of the source, or the path or URL of a file SHA256SUMS; {version} and {arch} are possible too. Default: SHA256SUMS beside the source."
}

variable "via" {
  type        = list(string)
  default     = []
  description = "Versions to use on the way, if the newest ones of the releases in between are not at hand, such as 3.6.12."
}

variable "snapshot" {
  type        = bool
  default     = true
  description = "First take a snapshot on the host of a member, and test it by running an etcd on it. It is the only way back from a finished upgrade to 3.5."
}

variable "backup_dir" {
  type        = string
  default     = "/var/lib/etcd_backup"
  description = "The directory for the snapshot, on the host."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart members even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long each member may take to be healthy again after its restart."
}

phase "survey" {
  description = "Find the way to the version, and everything on the hosts that would stop the cluster on it."

  # A playbook of its own, because a resumed run takes its results from the journal: it has to keep to the way that it
  # has begun, whatever the members run by then.
  task "playbook" "check" {
    source = "upgrade-check.hcl"
    with = {
      to  = var.to
      via = var.via
    }
  }
}

phase "save" {
  description = "Take a snapshot, and try it."
  when        = length(task.check.path) > 0 && var.snapshot

  task "playbook" "snapshot" {
    source = "snapshot-v3.hcl"
    with = {
      backup_dir = var.backup_dir
    }
  }
}

phase "upgrade" {
  description = "Take all members to each version on the way."

  task "playbook" "upgrade" {
    for_each = task.check.path
    source   = "upgrade-release.hcl"
    with = {
      to             = each.value
      clear_log      = task.check.clear_log[each.value]
      source         = var.source
      sha256         = var.sha256
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

output "path" {
  value       = task.check.path
  description = "The versions that the cluster went through; empty if it had the wanted one."
}
