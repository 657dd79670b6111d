# The URLs in local.new_endpoints as clients need them, once the hosts in local.arriving have members. Between the
# two runs of enable-tls, members advertise http, but clients are to use https.
locals {
  has_https = alltrue(concat(
    [for u in cluster.endpoints : startswith(u, "https:")],
    [for h in local.arriving : strcontains(join(",", h.member.listen_client_urls), "https:")],
  ))
  for_clients = replace(join(",", local.new_endpoints), "http:", local.has_https ? "https:" : "http:")
}
