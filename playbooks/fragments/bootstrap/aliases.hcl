# For extensions.
locals {
  above        = dirname(cluster.data_dir)
  needs_https  = local.missing.advice
  secure_lines = local.missing.lines
  plain_urls   = local.missing.plain
  all_plain    = local.missing.all_plain
  secured      = { for name, urls in local.missing.plain : name => keys(urls) }
  url_names    = { cert_file = "client_urls", peer_cert_file = "peer_urls" }
  no_files     = { cert_file = null, peer_cert_file = null, client_cert_auth = false }
  stays_plain  = [for h in ["127.0.0.1", "localhost", "[::1]"] : "http://${h}:" if !local.client_cert_auth]
}
