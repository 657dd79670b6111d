# Whether the snapshot needs a test restore. Its checksum and its pages are checked in any case.
locals {
  # The minor versions that the restored members run, and that of the backup's own test restore.
  releases    = distinct([for version in task.installed.versions : version == "" ? "unknown" : version_minor(version)])
  tested_with = local.backup && task.fetch.sha256 == local.offered.sha256 ? task.fetch.tested_with : ""
  was_tested  = length(local.releases) == 1 && contains(local.releases, local.tested_with)

  # An extension may read the results of the test.
  always_tested = (
    run.is_extension ? "a site playbook extends this one" :
    local.wanted_moment != null ? "it was chosen with the variable at" :
    !coalesce(local.offered.hashed, true) ? "it has no checksum" : ""
  )
  is_serving = task.before.quorum || length(concat(task.before.serving, task.before.other_ids)) > 0
  tests      = local.always_tested != "" || (local.is_serving && !local.was_tested)

  test_note = (
    local.always_tested != "" ? "The snapshot gets a test restore before anything is stopped, because ${local.always_tested}." :
    local.tests ? "The snapshot gets a test restore before anything is stopped, because the cluster is serving." :
    local.was_tested ? "The snapshot needs no test restore, because the backup has had one with etcd ${local.tested_with}." :
    "The snapshot needs no test restore, because no member is serving."
  )
}
