task "etcd_srv" "records" {
  when      = var.method == "srv"
  domain    = var.srv_domain
  service   = var.srv_name
  peer_urls = flatten(cluster.members[*].member.peer_urls)
}

task "assert" "records_fit" {
  when          = var.method == "srv"
  condition     = alltrue([for name, r in task.records : r.fit])
  error_message = "The DNS records do not match the inventory. ${join(" ", [for name, r in task.records : "${name}: ${join("; ", r.why)}." if !r.fit])} etcd uses the peer URLs from the records: use the same names in peer_urls of the inventory, or correct the records."
}

task "assert" "discovery_fits" {
  when          = var.method == "discovery"
  condition     = local.discovery_api == 3 || version_matches(local.version, "< 3.7.0")
  error_message = "etcd ${local.version} no longer supports discovery by URL. Instead of ${var.discovery_url != null ? "discovery_url" : "discovery_service"}, set discovery_endpoints to the client URLs of an etcd that keeps the registry."
}

task "assert" "discovery_certificates_fit" {
  condition     = local.discovery_api == 3 || length(local.discovery_files) == 0
  error_message = "Certificates for discovery (${join(", ", local.discovery_files)}) require discovery_endpoints and etcd 3.6 or later. Older versions use only the CAs that their host trusts: add the registry's CA there, and remove discovery_ca_file, discovery_cert_file and discovery_key_file."
}
