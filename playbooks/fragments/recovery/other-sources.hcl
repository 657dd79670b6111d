# Whether a backup or the recording has writes that all members lack. The headline says so.
include "recovery/old-data" {}

locals { remarks = join("", [for text in task.other_sources.remarks : "; ${text}"]) }

task "etcd_sources" "other_sources" {
  cluster_id = local.old_id
  surviving  = max(task.before.revision, [for d in task.data : d.revision if d.usable]...)
  lost       = local.lost
}
