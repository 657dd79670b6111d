playbook "restore-v3" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Replace a lost cluster with one restored from a snapshot."
}

headline {
  text = format(
    "replace the cluster by a new one from %s; all later writes are lost%s",
    local.backup ? "backup ${task.fetch.name}, taken ${task.fetch.taken}" : coalesce(var.snapshot, "a new snapshot"),
    !local.may_raise ? "" :
    var.snapshot == null ? "; with Kubernetes keys, the revision is raised" :
    local.kubernetes ? "; the revision is raised for Kubernetes" : "",
  )
  way_back = "the old data is set aside, not deleted"
}

variable "snapshot" {
  type        = string
  default     = null
  nullable    = true
  description = "A backup: latest, a name from `etcdplay backups`, or a time such as 2026-12-24T02:00:00Z or 2026-12-24. Or the absolute path of a snapshot, on this machine or on the host in snapshot_on. Default: a new snapshot is taken from a member that still runs."
}

variable "snapshot_on" {
  type        = host
  default     = null
  nullable    = true
  description = "The host that has the snapshot. Default: this machine."
}

variable "snapshot_from_data_dir" {
  type        = bool
  default     = false
  description = "The snapshot is a copied member/snap/db file, which has no checksum. Its database pages are checked, but its content cannot be verified."
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. All other hosts must be reachable, and their members are stopped."

  validation {
    condition = alltrue([for h in var.lost : contains(cluster.members[*].name, h.name)])
    error_message = format(
      "Not a member of cluster %s: %s.",
      cluster.name,
      join(", ", [for h in var.lost : h.name if !contains(cluster.members[*].name, h.name)]),
    )
  }

  validation {
    condition = length(setsubtract(cluster.members[*].name, var.lost[*].name)) > 0
    error_message = join(" ", [
      "All members of cluster ${cluster.name} are listed as lost, so no host is left.",
      "A host whose data is damaged is not lost: remove it from the list.",
      "If all machines are gone, make new hosts the members in the inventory, and restore a backup with restore-v3.",
    ])
  }
}

variable "hosts" {
  type        = list(host)
  default     = null
  nullable    = true
  description = "The hosts that the restored cluster runs on, chosen from the inventory's members. Default: all that are not lost."

  validation {
    condition     = length(coalesce(var.hosts, cluster.members)) > 0
    error_message = "hosts is empty. List at least one host, or leave the variable out."
  }
}

variable "grow" {
  type        = bool
  default     = false
  description = "Restore only the first host, then add the others one at a time. Otherwise all are restored in parallel from the same snapshot, which is faster."
}

variable "even_if_healthy" {
  type        = bool
  default     = false
  description = "Restore even if the cluster has a quorum. Its current data is lost."
}

variable "even_if_other" {
  type        = bool
  default     = false
  description = "Go on even if etcd of another cluster runs on hosts of members. It is stopped with the others, and its data is set aside."
}

variable "even_if_alarm" {
  type        = bool
  default     = false
  description = "End well even if the data has an alarm, so that the new cluster refuses writes. The output alarms then says so."
}

variable "quarantine" {
  type        = bool
  default     = false
  description = "Keep clients out until the cluster is verified: etcd listens on quarantine_port until then. Afterwards the members are restarted on their normal port, one at a time."
}

variable "quarantine_port" {
  type        = number
  default     = 23790
  description = "The port to use during quarantine. No client may use it."
}

variable "revision_bump" {
  type        = number
  default     = 0
  description = "Raise the revision by this number and mark all earlier revisions as compacted, so that clients never see the revision go back. 1000000000 covers a week at 1,500 writes per second. Required if clients that watch continue to run. With 0, it is raised only if the snapshot has Kubernetes keys, by an amount that follows from the time."
}

variable "keep_revision" {
  type        = bool
  default     = false
  description = "Do not raise the revision, even if the snapshot has Kubernetes keys. API servers then give wrong answers until they are restarted."

  validation {
    condition     = !var.keep_revision || var.revision_bump == 0
    error_message = "keep_revision and revision_bump contradict each other. Leave one of them out."
  }
}

variable "form_timeout" {
  type        = string
  default     = "5m"
  description = "How long the restored members may take to find each other and become healthy."
}

locals {
  lost      = var.lost[*].name
  reachable = [for h in cluster.members : h if !contains(local.lost, h.name)]
  hosts     = coalesce(var.hosts, local.reachable)

  # Hosts that are restored from the snapshot, and hosts that join afterwards.
  restored = var.grow ? slice(local.hosts, 0, 1) : local.hosts
  joining  = var.grow ? slice(local.hosts, 1, length(local.hosts)) : slice(local.hosts, 0, 0)

  initial_cluster = etcd::initial_cluster(local.restored)
  token           = "${cluster.token}-${run.id}"
  file            = "${cluster.data_dir}.snapshot-${run.id}.db"
  new_data        = "${cluster.data_dir}.restored-${run.id}"
  old_data        = "${cluster.data_dir}.before-${run.id}"

  # A data directory that is a mount point cannot be renamed, and a symbolic link has to stay. There, the new data is
  # created in it, and the old data stays in it.
  inside          = { for name, d in task.data_root : name => d.mount || d.link }
  new_data_inside = "${cluster.data_dir}/member.restored-${run.id}"
  kept = join(" or ", distinct([
    for name, d in local.inside : "${cluster.on[name].data_dir}${d ? "/member" : ""}.before-${run.id}"
  ]))

  # A backup is fetched to this machine, unless the snapshot is a path.
  backup   = var.snapshot != null && var.snapshot_on == null && !startswith(coalesce(var.snapshot, "/"), "/")
  snapshot = local.backup ? task.fetch.path : var.snapshot
  taken    = local.backup ? " (${task.fetch.taken})" : ""

  # What is left of this cluster: at first, and once all members are stopped. Data of another cluster is no loss of it.
  own_data      = { for name, d in task.data : name => d if !contains(task.before.other, name) }
  own_last_data = [for name, d in task.last_data : d if !contains(task.before.other, name)]

  # The ID of the cluster that is replaced, as it answers or as all its data has it; empty if it is not known.
  data_ids   = distinct([for name, d in local.own_data : d.cluster_id if d.cluster_id != ""])
  id_of_data = length(local.data_ids) == 1 ? join("", local.data_ids) : ""
  old_id     = task.before.cluster_id != "" ? task.before.cluster_id : local.id_of_data
  doubts     = local.backup ? task.fetch.doubts : []

  # The member to take a snapshot of, and the host that has the snapshot; null for this machine.
  saver      = [for h in local.reachable : h if h.name == task.member.host]
  given_host = var.snapshot_on == null ? null : coalesce(var.snapshot_on, localhost).name
  source     = var.snapshot == null ? local.saver[0].name : local.given_host
  saved_file = "${cluster.on[coalesce(local.source, "localhost")].data_dir}.snapshot-${run.id}.db"
  given_data = "${cluster.on[coalesce(local.given_host, "localhost")].data_dir}/member/snap/db"

  # The version that the snapshot must be compatible with: the one that the hosts will start, whatever runs now.
  server = task.installed.lowest == "" ? null : task.installed.lowest

  # Kubernetes continues to watch from the last revision that it saw, so the new cluster has to begin above it. No host
  # may know that revision, and an earlier restore may have raised it, so no fixed amount is enough. The new revision
  # is the time followed by 0000: it grows by at least 10,000 a second, and is exact as a float64 until 2090.
  # The plan and the run must agree on it while the old cluster takes writes.
  kubernetes = coalesce(task.offered_here.kubernetes, task.offered_there.kubernetes, task.save.kubernetes)
  may_raise  = !var.keep_revision && var.revision_bump == 0
  raises     = local.may_raise && local.kubernetes
  highest    = max(local.known, local.revision)
  by_time    = tonumber(formatdate("YYMMDDhhmmss", run.started_at)) * 10000
  raised     = local.by_time > local.highest ? local.by_time : (floor(local.highest / 1000000000) + 2) * 1000000000
  bump       = local.raises ? local.raised - local.revision : var.revision_bump
  too_low    = var.revision_bump > 0 && local.revision + var.revision_bump <= local.known
  advice = (
    local.raises ? "The snapshot has Kubernetes keys: the revision is raised, so that watchers read everything again." :
    local.too_low ? "revision_bump is too small: clients have seen higher revisions, and would miss changes." :
    local.kubernetes && var.keep_revision ? "With keep_revision, Kubernetes misses changes until it is restarted." :
    ""
  )

  # A member answers a request with a simple token only when it has applied the index at the token's end, and the
  # restored cluster begins its log anew.
  auth          = coalesce(task.offered_here.auth_enabled, task.offered_there.auth_enabled, task.save.auth_enabled)
  simple_tokens = local.auth && !alltrue([for h in local.hosts : task.settings[h.name].jwt])
  clients = !local.simple_tokens ? "" : join(" ", [
    "Restart all clients that log in with a password once the cluster is restored:",
    "it does not answer requests with their old tokens.",
  ])

  # The restored cluster has the users and passwords of the snapshot.
  login_problem = coalesce(task.offered_here.login_problem, task.offered_there.login_problem, "")
  login = local.login_problem == "" ? "" : join(" ", [
    " The restored cluster will refuse the inventory's login: ${local.login_problem}.",
    "The run then stops after the start of etcd,",
    "until the inventory has a login from the time of the snapshot and the run is resumed.",
  ])

  # A snapshot from before enable-auth.
  had_auth = (
    coalesce(task.offered_here.login_unused, task.offered_there.login_unused, false)
    || anytrue([for d in local.own_data : d.auth_enabled])
  )
  open = local.auth || !local.had_auth ? "" : join(" ", [
    "Authentication is off in the snapshot, so each client can read and write without a login.",
    "After the restore, `etcdplay run enable-auth` turns it on; applications need their users again.",
  ])

  # Why more may be lost than is counted. Hosts without a log can have committed writes on their own if they are a
  # quorum. A restore gives the members new IDs, and after one of another snapshot the same revision can be another
  # write.
  with_log      = [for name, d in local.own_data : name if d.log_readable]
  no_log        = [for h in cluster.members : h.name if !contains(local.with_log, h.name)]
  snapshot_ids  = coalesce(task.offered_here.member_ids, task.offered_there.member_ids, [])
  member_ids    = flatten([for d in local.own_data : d.member_ids])
  same_members  = anytrue([for id in local.member_ids : contains(local.snapshot_ids, id)])
  checksum      = coalesce(task.offered_here.checksum, task.offered_there.checksum, "none")
  same_again    = contains([for d in local.own_data : d.restored_from if d.restored_from != ""], local.checksum)
  other_history = length(local.snapshot_ids) > 0 && !local.same_again && !local.same_members
  counted       = local.known > 0 && !local.other_history && length(local.no_log) < length(cluster.members)
  most_lack_log = 2 * length(local.no_log) > length(cluster.members)
  or_more = (
    local.other_history ? ", or more: the snapshot is of another cluster, or from before a restore" :
    local.most_lack_log ? ", or more: there is no readable log of ${join(", ", local.no_log)}" :
    ""
  )

  # The highest revision that the data can have reached, and how many revisions are missing in the snapshot.
  # Those that a later restore has skipped were no writes.
  known    = etcd::reach(local.own_data, task.before).highest
  revision = coalesce(task.offered_here.revision, task.offered_there.revision, task.save.revision)
  saved    = max(local.revision, [for d in local.own_data : min(local.revision + d.raised_by, d.raised_to)]...)
  lacks    = max(local.known - local.saved, 0)

  # What the operator has to type, and what the question says about the loss.
  sure = (
    task.before.quorum ? "replace the living cluster" :
    local.known == 0 ? "lose what nobody can count" :
    local.counted ? "lose ${local.lacks} revisions" :
    "lose ${local.lacks} revisions or more"
  )
  later_writes = "Everything written after revision ${local.revision} of the snapshot${local.taken}"
  skipped_note = local.saved == local.revision ? "" : " An earlier restore has skipped the others."
  stake = (
    task.before.quorum ? "The cluster is serving. ${local.later_writes} will be lost." :
    local.known == 0 ? "${local.later_writes} will be lost; how much that is cannot be determined." :
    join(" ", [
      "The highest revision found is ${local.known}, but the snapshot${local.taken} ends at ${local.revision}:",
      "${local.lacks} revisions will be lost${local.or_more}.${local.skipped_note}",
    ])
  )
  lost_hosts_warning = length(local.lost) == 0 ? "" : join(" ", [
    "${join(", ", local.lost)} must never come back with the old data.",
    "Data that only these hosts had is lost; how much that is cannot be determined.",
  ])

  # The same once all members are stopped.
  revision_at_last = max(0, [for d in local.own_last_data : d.revision]...)
  lacks_at_last    = max(local.lacks, [for d in local.own_last_data : d.revision + max(d.ahead, 0) - local.saved]...)

  # The ID of the restored cluster. If another one answers, etcd does not use the restored data directory.
  cluster_id = task.restore[local.restored[0].name].cluster_id
  other_data = join(" ", [
    "not the restored cluster ${local.cluster_id}: etcd does not use the data in ${cluster.data_dir}.",
    "Find the data directory that ${cluster.unit} uses, set it as data_dir in the inventory, and restore again",
  ])

  # A database that is larger than etcd's quota is read-only from the first write on.
  size = coalesce(task.offered_here.size, task.offered_there.size, task.save.size)
  quota = min([
    for h in local.restored : contains(local.quota_not_known, h.name) ? local.size + 1 : task.settings[h.name].quota
  ]...)
  space = local.size < local.quota ? "" : join(" ", [
    "The snapshot has ${local.size} bytes,",
    "but etcd refuses writes from ${local.quota} bytes on (--quota-backend-bytes).",
    "Raise this quota, or make room once the cluster runs: `etcdplay run free-space`.",
  ])

  # A new host does not show the quota that it will get from the inventory.
  quota_not_known = [
    for h in local.restored : h.name
    if task.settings[h.name].quota == 0
    || !task.settings[h.name].member && contains(keys(cluster.settings[h.name]), "quota-backend-bytes")
  ]

  # Hosts with settings of a member, which new hosts get too. If all hosts are new, the inventory has all settings.
  configured = [for name, s in task.settings : name if s.member]

  # The members get the inventory's URLs.
  old_urls = [for s in task.settings : { peer_urls = s.peer_urls, client_urls = s.client_urls } if s.member]
  with_http = {
    for h in local.reachable : h.name => h if strcontains(task.settings[h.name].listen_client_urls, "http://")
  }
  less_secure = etcd::why_less_secure(local.hosts, local.old_urls, local.with_http)

  # If most hosts are new or lost, only the snapshot shows what they had. It may be meant as a copy without TLS.
  snapshot_urls = coalesce(task.offered_here.members, task.offered_there.members, [])
  had_tls = (
    2 * length(local.configured) <= length(cluster.members)
    && etcd::why_less_secure(local.hosts, local.snapshot_urls, local.with_http) != ""
  )
  plain = local.had_tls ? "The cluster of the snapshot had https where the inventory has http, which counts." : ""

  # A cluster whose members stay down after a reboot would be lost again.
  not_at_boot = [for h in local.hosts : h.name if !task.settings[h.name].at_boot]

  # In quarantine, a member uses another port at the same address.
  quarantine = { for h in cluster.members : h.name => {
    client = url_with_port(h.member.client_urls[0], var.quarantine_port)
    listen = url_with_port(h.member.listen_client_urls[0], var.quarantine_port)
  } }

  endpoints = (
    var.quarantine
    ? [for h in local.restored : local.quarantine[h.name].client]
    : flatten(local.restored[*].member.client_urls)
  )

  # A symbolic link to the log may be in the old data, so the setting gets the real path.
  linked_logs = { for name, s in task.settings : name => s.log_linked ? { "wal-dir" = s.wal_dir } : {} }

  # The parent of the data directory.
  above = dirname(cluster.data_dir)

  # For the messages of the checks.
  settings_problems = flatten([for name, s in task.settings : [for p in s.problems : "on ${name}, ${p}"]])
  relative_logs     = [for name, s in task.settings : name if s.wal_dir != "" && !startswith(s.wal_dir, "/")]
  cluster_problems = (
    length(task.before.problems) > 0 ? "Its problems: ${join("; ", task.before.problems)}" :
    length(task.before.healthy) >= length(cluster.members) ? "It has no problems" :
    join(" ", [
      "But it has only ${length(task.before.healthy)} of the inventory's ${length(cluster.members)} members.",
      "A member that starts on an empty disk can found such a cluster",
    ])
  )
}

# For extensions.
locals {
  best_revision = etcd::reach(local.own_data, task.before).revision
  best_applied  = etcd::reach(local.own_data, task.before).applied
  beyond        = etcd::reach(local.own_data, task.before).beyond
}

phase "evidence" {
  description = "Find out what is left of the cluster, and what the snapshot contains. Nothing is changed."

  task "etcd_remains" "before" {
    lost          = local.lost
    survivor      = var.snapshot == local.given_data ? local.given_host : null
    even_if_other = var.even_if_other
  }

  task "assert" "all_answer" {
    locked    = true
    condition = length(task.before.unreachable) == 0
    error_message = join(" ", [
      "Unreachable: ${join(", ", task.before.unreachable)}.",
      "A member that comes back later would continue the old cluster,",
      "so every host must be reachable, to stop and mask it, or be listed as lost.",
      "If these hosts are permanently lost: --var lost=${join(",", concat(local.lost, task.before.unreachable))}.",
    ])
  }

  task "assert" "lost_are_silent" {
    locked    = true
    condition = length(task.before.answering) == 0
    error_message = join(" ", [
      "A member still answers on hosts listed as lost: ${join(", ", task.before.answering)}.",
      "Remove them from the list, so that they are stopped with the others.",
    ])
  }

  task "assert" "quorum_is_lost" {
    locked    = true
    condition = !task.before.quorum || var.even_if_healthy
    error_message = join(" ", [
      "The cluster has a quorum (Q12): ${join(", ", task.before.serving)} serve.",
      "${local.cluster_problems}. To restore the snapshot anyway, use --var even_if_healthy=true.",
    ])
  }

  task "stat" "above_data" {
    on_each  = local.reachable
    parallel = length(local.reachable)
    path     = local.above
    follow   = true
  }

  task "assert" "hosts_of_members" {
    condition = (
      length(local.hosts) > 0
      && alltrue([for h in local.hosts : contains(local.reachable[*].name, h.name)])
      && length(distinct(local.hosts[*].name)) == length(local.hosts)
    )
    error_message = join(" ", [
      "hosts must list hosts of the inventory's members that are not lost, each once.",
      "It lists: ${join(", ", local.hosts[*].name)}.",
    ])
  }

  # Data that is moved without its log is lost, and members with another data directory would not start with the
  # restored data.
  task "etcd_settings" "settings" {
    on_each   = local.reachable
    parallel  = length(local.reachable)
    moves_log = true
  }

  task "assert" "settings_fit" {
    locked    = true
    condition = alltrue([for name, s in task.settings : length(s.problems) == 0])
    error_message = join(" ", [
      "The settings of etcd do not match the inventory: ${join("; ", local.settings_problems)}.",
      "Correct them, or the inventory, first.",
    ])
  }

  task "assert" "can_run_etcd" {
    condition = length(local.configured) > 0 || alltrue([for h in local.hosts : task.settings[h.name].program != ""])
    error_message = join(" ", [
      "These hosts have no unit ${cluster.unit} that runs etcd:",
      "${join(", ", [for h in local.hosts : h.name if task.settings[h.name].program == ""])}. Install etcd there,",
      "or correct the unit in the inventory. Then run this again: new hosts get all other settings from the inventory.",
    ])
  }

  task "assert" "log_in_data_dir" {
    condition = alltrue([for name, s in task.settings : s.wal_dir == "" || startswith(s.wal_dir, "/")])
    error_message = join(" ", [
      "The log of etcd is in a relative path (--wal-dir) on ${join(", ", local.relative_logs)}, so it cannot be found.",
      "Set an absolute path first.",
    ])
  }

  task "stat" "data_root" {
    on_each  = local.reachable
    parallel = length(local.reachable)
    path     = cluster.data_dir
    follow   = true
  }

  task "etcd_data_dir" "data" {
    on_each  = local.reachable
    parallel = length(local.reachable)
  }

  task "assert" "can_be_renamed" {
    condition = alltrue([for name, d in task.data : d.immovable == ""])
    error_message = join(" ", [
      "The old data cannot be moved aside:",
      "${join("; ", [for name, d in task.data : "on ${name}, ${d.immovable}" if d.immovable != ""])}.",
    ])
  }

  # With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the member.
  task "etcd_certificates" "certificates" {
    on_each   = local.hosts
    parallel  = length(local.hosts)
    member    = target.member
    alone     = length(local.hosts) == 1
    valid_for = "1h"
  }

  task "assert" "certificates_fit" {
    condition = alltrue([for name, r in task.certificates : r.ok])
    error_message = format(
      "The certificates do not allow these hosts to run the restored cluster: %s.",
      join("; ", flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])),
    )
  }

  # If all members are down, only the programs on the hosts show which version will run.
  task "etcd_installed" "installed" {
    hosts   = local.hosts[*].name
    running = task.before.version
  }

  # After all checks that need no snapshot, since it can be large.
  task "etcd_backup_fetch" "fetch" {
    when           = local.backup
    name           = coalesce(var.snapshot, "latest")
    cluster_id     = local.old_id
    server_version = local.server
    allow_doubts   = true
  }

  task "etcd_snapshot_status" "offered_here" {
    when            = var.snapshot != null && var.snapshot_on == null
    path            = coalesce(local.snapshot, local.file)
    server_version  = local.server
    skip_hash_check = var.snapshot_from_data_dir
  }

  task "etcd_snapshot_status" "offered_there" {
    when            = var.snapshot != null && var.snapshot_on != null
    on              = coalesce(var.snapshot_on, localhost)
    path            = coalesce(local.snapshot, local.file)
    server_version  = local.server
    skip_hash_check = var.snapshot_from_data_dir
  }

  task "assert" "somebody_to_save" {
    condition = var.snapshot != null || length(task.before.running) > 0
    error_message = join(" ", [
      "No member is running, so no snapshot can be taken. Use an existing one with --var snapshot=/PATH.",
      "If there is none, use recover-quorum-v3, which continues with the data of a member.",
    ])
  }

  task "etcd_snapshot_member" "member" {
    when  = var.snapshot == null
    hosts = task.before.running
  }
}

phase "prepare" {
  description = "Restore the snapshot next to the data directories, while the old cluster is unchanged."

  task "etcd_snapshot_save" "save" {
    when     = var.snapshot == null
    on       = var.snapshot == null ? local.saver[0] : localhost
    endpoint = var.snapshot == null ? local.saver[0].member.client_urls[0] : cluster.endpoints[0]
    path     = local.file
  }

  # If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
  # parent of the data directory that way; a new host may not have it yet.
  task "directory" "own_above_data" {
    on_each  = local.reachable
    parallel = length(local.reachable)
    when     = !task.above_data[target.name].exists || task.above_data[target.name].owner == "etcd"
    path     = local.above
    mode     = "0755"
    owner    = "root"
    group    = "root"
  }

  # After the loss of a disk, the link to the data directory may be all that is left.
  task "directory" "linked_data" {
    on_each  = local.restored
    parallel = length(local.restored)
    when     = task.data_root[target.name].link && !task.data_root[target.name].exists
    path     = cluster.data_dir
    mode     = "0700"
    owner    = cluster.user
    group    = cluster.group
  }

  task "upload" "send" {
    on_each   = local.restored
    parallel  = length(local.restored)
    when      = target.name != local.source || var.snapshot != null
    from      = coalesce(local.snapshot, local.saved_file)
    from_host = local.source
    path      = local.file
    sha256    = coalesce(task.offered_here.sha256, task.offered_there.sha256, task.save.sha256)
    mode      = "0600"
  }

  # Start a real etcd with the snapshot, on loopback only and with its own token, before anything depends on it.
  task "etcd_snapshot_trial" "trial" {
    on              = local.restored[0]
    path            = local.file
    server_version  = local.server
    skip_hash_check = var.snapshot_from_data_dir
  }

  # Each host has compared the SHA-256 of its copy with that of the snapshot, whose pages were all checked.
  task "etcd_snapshot_restore" "restore" {
    on_each               = local.restored
    parallel              = length(local.restored)
    snapshot              = local.file
    data_dir              = local.inside[target.name] ? local.new_data_inside : local.new_data
    wal_dir               = task.settings[target.name].wal_dir == "" ? null : task.settings[target.name].wal_dir
    name                  = target.member.name
    peer_urls             = target.member.peer_urls
    initial_cluster       = local.initial_cluster
    initial_cluster_token = local.token
    revision_bump         = local.bump
    mark_compacted        = local.bump > 0
    last_revision         = local.raises && !task.before.quorum ? local.known : null # or it changes after the plan
    server_version        = local.server
    skip_hash_check       = var.snapshot_from_data_dir
    timeout               = "2h"
  }

  # The copies are no longer needed after the restore. The original snapshot stays where it is.
  task "remove" "sent" {
    on_each  = local.restored
    parallel = length(local.restored)
    when     = target.name != local.source || var.snapshot != null
    path     = local.file
  }

  task "remove" "tried" {
    on   = local.restored[0]
    when = local.restored[0].name != local.source || var.snapshot != null
    path = "${local.file}.trial.json"
  }
}

phase "agree" {
  task "confirm" "right_backup" {
    when = length(local.doubts) > 0
    message = join(" ", [
      "This may not be the backup that you want: ${join("; ", local.doubts)}.",
      "`etcdplay backups` lists all, and --var snapshot=NAME chooses another.",
    ])
    typed = "use backup ${task.fetch.name}"
  }

  task "confirm" "other_cluster" {
    when = length(task.before.other_ids) > 0
    message = join(" ", [
      "etcd of another cluster runs on hosts of members. These have its data: ${join(", ", task.before.other)}.",
      "It will be stopped, and its clients will get other data. Its own data is set aside.",
    ])
    typed = "replace cluster ${join(" and ", task.before.other_ids)}"
  }

  task "confirm" "without_tls" {
    when = local.less_secure != ""
    message = join(" ", [
      "The old cluster had TLS, and the restored one would lose it. To keep it, abort this run, and begin again when",
      "the inventory has the tls block, a server_tls block, and https in all peer URLs. ${local.less_secure}",
    ])
    typed = "restore with http"
  }

  task "confirm" "sure" {
    message = join(" ", compact([
      "${join(" ", compact([local.stake, local.advice, local.space, local.clients, local.open]))}${local.login}",
      "etcd will be stopped on ${join(", ", local.reachable[*].name)}.",
      local.plain,
      local.lost_hosts_warning,
      "The old data is kept as ${local.kept}.",
    ]))
    typed = local.sure
  }
}

phase "replace" {
  description = "Stop and mask every member, then replace the old data with the restored data."

  task "systemd_unit" "halt" {
    on_each             = local.reachable
    parallel            = length(local.reachable)
    unit                = cluster.unit
    state               = "masked"
    allow_downtime      = true
    only_without_quorum = !task.before.quorum && length(task.before.other_ids) == 0
  }

  task "etcd_remains" "still" {
    lost = local.lost
  }

  task "assert" "nothing_runs" {
    locked = true
    condition = (
      length(task.still.running) == 0
      && length(task.still.answering) == 0
      && length(task.still.unreachable) == 0
    )
    error_message = join(" ", [
      "Some members of the old cluster are not stopped (Q12):",
      "${join(", ", concat(task.still.running, task.still.answering, task.still.unreachable))}.",
      "No data was changed, and members that were running are started again.",
    ])
  }

  # The old cluster may have taken writes since its data was read.
  task "etcd_data_dir" "last_data" {
    on_each    = local.reachable
    parallel   = length(local.reachable)
    wal_dir    = task.settings[target.name].wal_dir == "" ? null : task.settings[target.name].wal_dir
    skip_pages = task.data[target.name].problem == ""
  }

  task "assert" "no_more_is_lost" {
    condition = task.before.quorum || local.known == 0 || local.revision_at_last <= max(local.known, local.revision)
    error_message = join(" ", [
      "The old cluster has taken writes since the loss was counted:",
      "now ${local.lacks_at_last} revisions would be lost, not ${local.lacks}.",
      "No data was changed. Close this run with `etcdplay abort ${run.id}`, and begin a new one.",
    ])
  }

  task "etcd_data_swap" "swap" {
    on_each         = local.restored
    restored        = local.inside[target.name] ? local.new_data_inside : local.new_data
    aside           = local.old_data
    wal_dir         = task.settings[target.name].wal_dir == "" ? null : task.settings[target.name].wal_dir
    initial_cluster = local.initial_cluster
    lost            = local.lost
    endpoints       = var.quarantine ? local.endpoints : null
  }

  # Move the old data aside also on hosts that join later, and on hosts that no longer run a member.
  task "move" "others" {
    on_each    = local.reachable
    when       = !contains(local.restored[*].name, target.name)
    from       = cluster.data_dir
    to         = local.old_data
    missing_ok = true
  }

  # A log in the data directory has moved with it.
  task "move" "other_logs" {
    on_each    = local.reachable
    when       = !contains(local.restored[*].name, target.name) && task.settings[target.name].wal_dir != ""
    from       = task.settings[target.name].wal_dir
    to         = "${task.settings[target.name].wal_dir}.before-${run.id}"
    missing_ok = true
  }

  rescue {
    # As long as no data was changed, the old cluster may continue.
    task "systemd_unit" "release" {
      on_each  = local.reachable
      parallel = length(local.reachable)
      when     = length(task.swap) == 0
      unit     = cluster.unit
      state    = "unmasked"
    }

    # A member with damaged data was only being restarted by systemd, and would fail again.
    task "systemd_unit" "go_on" {
      on_each  = local.reachable
      parallel = length(local.reachable)
      when = (
        length(task.swap) == 0
        && contains(task.before.running, target.name)
        && (task.data[target.name].locked || task.data[target.name].problem == "")
      )
      unit  = cluster.unit
      state = "started"
      wait  = false
    }
  }
}

phase "start" {
  description = "Configure and start all restored members in parallel."

  # Only what belongs to the membership is changed, where it is set. During a quarantine no other URL may remain,
  # since clients on the same host often use a local one.
  task "etcd_configure" "configure" {
    on_each  = local.restored
    parallel = length(local.restored)
    member = !var.quarantine ? target.member : merge(target.member, {
      client_urls        = [local.quarantine[target.name].client]
      listen_client_urls = [local.quarantine[target.name].listen]
    })
    initial_cluster       = local.initial_cluster
    initial_cluster_state = "existing"
    token                 = local.token
    like                  = local.configured
    settings = merge(
      length(local.configured) == 0 ? merge(cluster.settings[target.name], { "data-dir" = cluster.data_dir }) : {},
      var.quarantine ? { "listen-client-urls" = local.quarantine[target.name].listen } : {},
      local.linked_logs[target.name],
    )
  }

  # For sites that write the whole configuration of a member: with null, the file stays as it is.
  task "systemd_dropin" "config" {
    on_each  = local.restored
    parallel = length(local.restored)
    when     = cluster.layout != "debian"
    unit     = cluster.unit
    name     = cluster.dropin
    state    = "present"
    content  = null
  }

  task "file" "variables" {
    on_each  = local.restored
    parallel = length(local.restored)
    when     = cluster.layout == "debian"
    path     = cluster.env_file
    content  = null
  }

  task "etcd_flags" "flags" {
    on_each  = local.restored
    parallel = length(local.restored)
    unit     = cluster.unit
  }

  task "systemd_unit" "release_restored" {
    on_each  = local.restored
    parallel = length(local.restored)
    unit     = cluster.unit
    state    = "unmasked"
  }

  # A member reports that it is ready only once there is a quorum, so this does not wait for any of them.
  task "systemd_unit" "launch" {
    on_each  = local.restored
    parallel = length(local.restored)
    unit     = cluster.unit
    state    = "started"
    wait     = false
  }

  task "systemd_unit" "up" {
    on_each  = local.restored
    parallel = length(local.restored)
    unit     = cluster.unit
    state    = "started"
    timeout  = var.form_timeout
  }

  task "etcd_health" "formed" {
    endpoints = local.endpoints
    hash      = true
    timeout   = var.form_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = self.cluster_id != local.cluster_id || (self.ok || length(self.alarms) > 0) && self.hash_equal
    }

    postcondition {
      condition     = self.cluster_id == local.cluster_id
      error_message = "Cluster ${self.cluster_id} answers, ${local.other_data}."
    }

    postcondition {
      condition = (
        (self.ok || var.even_if_alarm && length(self.alarms) > 0)
        && self.hash_equal && length(self.healthy) == length(local.restored)
      )
      error_message = "The restored cluster is not healthy: ${join("; ", self.problems)}."
    }
  }
}

phase "grow" {
  description = "Add the other hosts, one at a time."
  when        = var.grow

  task "systemd_unit" "release_joining" {
    on_each = local.joining
    unit    = cluster.unit
    state   = "unmasked"
  }

  task "playbook" "join" {
    for_each = local.joining
    source   = "join-member.hcl"
    with = {
      new             = each.value
      endpoints       = local.endpoints
      token           = local.token
      health_timeout  = var.form_timeout
      quarantine_port = var.quarantine ? var.quarantine_port : null
      linked_log      = task.settings[each.value.name].log_linked ? task.settings[each.value.name].wal_dir : ""
    }
  }
}

phase "open" {
  description = "End the quarantine, one member at a time."
  when        = var.quarantine

  task "etcd_configure" "reconfigure" {
    on_each               = local.hosts
    parallel              = length(local.hosts)
    member                = target.member
    initial_cluster       = etcd::initial_cluster(local.hosts)
    initial_cluster_state = "existing"
    token                 = local.token
    settings = (
      task.settings[target.name].listen_client_urls == ""
      ? null
      : { "listen-client-urls" = task.settings[target.name].listen_client_urls }
    )
  }

  task "systemd_dropin" "open" {
    on_each = local.hosts
    when    = cluster.layout != "debian"
    unit    = cluster.unit
    name    = cluster.dropin
    state   = "present"
    content = null
  }

  task "file" "open_variables" {
    on_each  = local.hosts
    parallel = length(local.hosts)
    when     = cluster.layout == "debian"
    path     = cluster.env_file
    content  = null
  }

  # Until it is restarted, a member listens on its quarantine port only. The check of the quorum cannot see all
  # members, so allow_downtime is needed.
  task "systemd_unit" "reopen" {
    on_each        = local.hosts
    unit           = cluster.unit
    state          = "restarted"
    allow_downtime = true
    timeout        = var.form_timeout
  }
}

phase "prove" {
  description = "Check that every member is healthy and has the same data, and that no old member has come back."

  task "etcd_health" "proof" {
    endpoints = flatten(local.hosts[*].member.client_urls)
    hash      = true
    timeout   = var.form_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = self.cluster_id != local.cluster_id || (self.ok || length(self.alarms) > 0) && self.hash_equal
    }

    postcondition {
      condition     = self.cluster_id == local.cluster_id
      error_message = "Cluster ${self.cluster_id} answers, ${local.other_data}."
    }

    postcondition {
      condition = (
        (self.ok || var.even_if_alarm && length(self.alarms) > 0) && length(self.healthy) == length(local.hosts)
      )
      error_message = "The cluster is not healthy after the restore: ${join("; ", self.problems)}."
    }

    postcondition {
      condition     = self.hash_equal
      error_message = "The members hold different data (HashKV). Do not write to the cluster."
    }
  }

  task "etcd_remains" "after" {
    lost = local.lost
  }

  task "assert" "none_came_back" {
    condition = length(task.after.answering) == 0
    error_message = join(" ", [
      "The restored cluster is healthy,",
      "but a member of the old cluster has come back on ${join(", ", task.after.answering)}.",
      "It cannot join, since the cluster has another ID, but clients connecting there read stale data.",
      "Stop it, mask it, and move its data directory away.",
    ])
  }

  # These checks show only the current state: a resumed run repeats them.
  rescue {
    task "systemd_journal" "why" {
      on_each  = local.hosts
      parallel = length(local.hosts)
      unit     = cluster.unit
      lines    = 20
    }
  }
}

output "revision" {
  value       = task.restore[local.restored[0].name].revision
  description = "The revision that the restored cluster started with."
}

output "lost_revisions" {
  value       = local.counted ? local.lacks_at_last : null
  description = "How many revisions of the reachable hosts are lost, at most; null if this cannot be determined."
}

output "clients" {
  value = local.clients == "" ? null : join(" ", [
    "Restart all clients that log in with a password:",
    "the cluster does not answer requests with their old tokens.",
  ])
  description = "What to do about clients that have simple tokens of the old cluster; null if there can be none."
}

output "authentication" {
  value       = local.open == "" ? null : local.open
  description = "What to do if the cluster had authentication, and the snapshot has not; else null."
}

output "watchers" {
  value = !local.kubernetes || local.bump > 0 && !local.too_low ? null : join(" ", [
    "The snapshot had Kubernetes keys, and its revision was not raised above that of the old cluster.",
    "Restart all API servers, then controller managers, schedulers and kubelets:",
    "their caches are from the old cluster.",
  ])
  description = "What to do about clients that continue to watch; null if none are known."
}

output "space" {
  value       = local.space == "" ? null : local.space
  description = "What to do about a database that is larger than etcd's quota; null if it is not."
}

output "alarms" {
  value = !var.even_if_alarm ? null : length(task.proof.alarms) == 0 ? null : join(" ", [
    "The cluster refuses writes, because its data has an alarm (${join(", ", task.proof.alarms)}).",
    "`etcdplay repair` ends it.",
  ])
  description = "What to do about alarms that came with the data; null if there are none."
}

output "boot" {
  value = length(local.not_at_boot) == 0 ? null : join(" ", [
    "etcd would not start after a reboot of ${join(", ", local.not_at_boot)}.",
    "Run there: systemctl enable ${replace(cluster.unit, "etcd.static-pod", "kubelet.service")}.",
  ])
  description = "What to do about hosts that do not start etcd when they boot; null if all do."
}

output "cluster_id" {
  value       = local.cluster_id
  description = "The ID of the restored cluster, hex. Members of the old cluster have another cluster ID and cannot join."
}

output "token" {
  value       = local.token
  description = "The initial cluster token from now on. Write it into the inventory, and also the cluster's ID if the inventory has one."
}

output "old_data" {
  value       = local.kept
  description = "The directory that has the old data, on each host. A log that was outside the data directory is kept beside its old place, with the same ending."
}

output "inventory_members" {
  value       = local.hosts[*].name
  description = "The value that members of the cluster must have in the inventory from now on."
}
