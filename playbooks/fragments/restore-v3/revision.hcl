# Kubernetes continues to watch from the last revision that it saw, so the new cluster has to begin above it.
locals {
  raise     = etcd::raise_revision(local.revision, max(local.left.highest, local.counted_highest), run.started_at)
  may_raise = !var.keep_revision && var.revision_bump == 0
  raises    = local.may_raise && local.kubernetes
  bump      = local.raises ? local.raise.bump : var.revision_bump
  too_low   = var.revision_bump > 0 && var.revision_bump <= local.raise.behind
  raising = (
    !local.may_raise ? "" :
    local.saves ? "; with Kubernetes keys, the revision is raised" :
    local.kubernetes ? "; the revision is raised for Kubernetes" : ""
  )
  advice = (
    local.raises ? "The snapshot has Kubernetes keys: the revision is raised, so that watchers read everything again." :
    local.too_low ? "revision_bump is too small: clients have seen higher revisions, and would miss changes." :
    local.kubernetes && var.keep_revision ? "With keep_revision, Kubernetes misses changes until it is restarted." :
    ""
  )
}
