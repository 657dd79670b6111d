# Whether the survivor's etcd has the v2 API at all. This comes first, because the next tasks use that API.
task "etcd_settings" "installed" {
  on = var.survivor

  postcondition {
    condition     = self.version == "" ? true : version_matches(self.version, "< 3.6.0-0")
    error_message = "This playbook does not apply: ${var.survivor.name} has etcd ${self.version}, and the v2 API was removed in etcd 3.6. To continue with the data of one member, use `etcdplay run recover-quorum-v3`."
  }
}
