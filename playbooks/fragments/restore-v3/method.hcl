# How the snapshot is restored: whether it is tested first, and whether its revision is raised.

# Whether the snapshot needs a test restore. Its checksum and its pages are checked in any case.
locals {
  # The minor versions that the restored members run, and that of the backup's own test restore.
  releases    = distinct([for version in task.installed.versions : version == "" ? "unknown" : version_minor(version)])
  tested_with = local.from.is_fetched && task.fetch.sha256 == local.offered.sha256 ? task.fetch.tested_with : ""
  was_tested  = length(local.releases) == 1 && contains(local.releases, local.tested_with)

  always_tested = (
    local.from.moment != null ? "it was chosen with the variable at" :
    !coalesce(local.offered.hashed, true) || task.replay.path != null ? "it has no checksum" : ""
  )
  unhashed = var.snapshot_from_data_dir || !coalesce(local.offered.hashed, true)
  tests    = !var.keep_cluster && (local.always_tested != "" || (local.is_serving && !local.was_tested))

  test_note = (
    var.keep_cluster ? local.keeping_note :
    local.always_tested != "" ? "The snapshot gets a test restore before anything is stopped, because ${local.always_tested}." :
    local.tests ? "The snapshot gets a test restore before anything is stopped, because the cluster is serving." :
    local.was_tested ? "The snapshot needs no test restore, because the backup has had one with etcd ${local.tested_with}." :
    "The snapshot needs no test restore, because no member is serving."
  )
}

# Clients continue from the last revision that they saw, and their simple tokens have a raft index. So the new cluster has
# to begin above both.
locals {
  raise   = etcd::raise_revision(local.found.revision, task.loss.highest, run.started_at)
  index   = etcd::raise_revision(local.found.revision, max(0, [for d in task.data : d.index]...), run.started_at).revision
  raises  = !var.keep_revision && var.revision_bump == 0 && !local.needs_no_raise
  bump    = local.raises ? local.raise.bump : var.revision_bump
  too_low = var.revision_bump > 0 && var.revision_bump <= local.raise.behind
  advice = (
    local.too_low ? "revision_bump is too small: clients have seen higher revisions, and would miss changes." :
    var.keep_revision ? "With keep_revision, clients miss changes and may share a lock until they are restarted." :
    ""
  )
}

locals {
  needs_no_raise = task.loss.none && !var.keep_revision && var.revision_bump == 0
  renews_leases  = !var.keep_revision && !local.needs_no_raise
}

# For the headline.
locals {
  copying = coalesce(task.link.slow, false) ? ["the link is slow, so only ${local.hosts[0].name} gets the snapshot, and the others then join"] : []
  clauses = concat(local.raises ? ["the revision is raised"] : [], task.access.changes, local.copying, task.loss.remarks)
  remarks = join("", [for text in local.clauses : "; ${text}"])
}
