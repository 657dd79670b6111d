# Asks before the data of another cluster is replaced, and before TLS is turned off.
locals {
  # The members get the inventory's URLs.
  old_urls    = [for s in task.settings : { peer_urls = s.peer_urls, client_urls = s.client_urls } if s.member]
  with_http   = { for h in local.reachable : h.name => h if strcontains(task.settings[h.name].listen_client_urls, "http://") }
  less_secure = etcd::why_less_secure(local.hosts, local.old_urls, local.with_http)
}

task "confirm" "other_cluster" {
  when    = length(task.before.other_ids) > 0
  message = "etcd of another cluster runs on hosts of members. These hosts have its data: ${join(", ", task.before.other)}. It will be stopped, and its clients will get other data. Its own data is set aside."
  typed   = "replace cluster ${join(" and ", task.before.other_ids)}"
}

task "confirm" "without_tls" {
  when    = local.less_secure != ""
  message = "The old cluster had TLS, and the restored one would lose it. To keep it, abort this run, and start a new one when the inventory has the tls block, a server_tls block, and https in all peer URLs. ${local.less_secure}"
  typed   = "restore with http"
}
