playbook "enable-tls" {
  language    = 1
  version     = "1.0.0"
  description = "Turn TLS on in a running cluster, one member at a time. The first run switches peers to https, and lets clients use http or https on the same port. A second run with close_http turns http off. If the inventory has client_cert_auth = true, members that have https already begin to require client certificates."
}

headline {
  text          = "${local.only_requires ? "require client certificates" : local.job}, one member at a time; clients with https need ${local.requires ? "a certificate signed by the CA" : "no certificate of their own"}"
  nothing_to_do = "the members have TLS already"
}

include "certificates/first" {}
include "certificates/files" {}

variable "spares" {
  type        = list(host)
  default     = []
  description = "Additional hosts that get certificates, so that they can become members. They need etcd's user."
}

variable "close_http" {
  default     = false
  description = "Turn http off for clients. This is for a second run, when all clients and the inventory use https."
}

variable "even_if_old" {
  default     = false
  description = "Continue even with etcd before 3.4.25 or 3.5.8, which after some starts serves only https on a port that should serve both http and https."
}

include "restart/options" {}

locals {
  job = var.close_http ? "turn http off for clients" : "turn TLS on for peers, and for clients in addition to http"

  client_cert_auth = coalesce(var.client_cert_auth, cluster.client_cert_auth, false)

  spares    = [for h in distinct(var.spares) : h if !contains(cluster.members[*].name, h.name)]
  as_listed = etcd::require_client_certs({ for h in local.inventory : h.name => h.member }, local.client_cert_auth, local.ca)
  hosts     = [for h in concat(cluster.members, local.spares) : merge(h, { member = local.as_listed[h.name] })]
  order     = etcd::leader_last(cluster.members, task.before)

  # What the hosts have now. A side that has https keeps its files.
  has_server = [for name, s in task.installed : name if strcontains(s.listen_client_urls, "https://")]
  has_http   = [for name, s in task.installed : name if strcontains(s.listen_client_urls, "http://")]
  has_peer   = [for name, f in task.found : name if contains(flatten([f.wanted[*].roles, f.automatic]), "peer")]
  requiring  = [for name, f in task.found : name if contains(f.trusted_by[*].role, "client")]
  requires   = local.client_cert_auth || length(local.requiring) > 0

  # The members that serve https to any client, although they must not.
  too_open = [
    for h in local.order : h
    if local.client_cert_auth && contains(local.has_server, h.name) && !contains(local.requiring, h.name)
  ]
  with_files    = [for name, m in local.as_listed : name if m.server_tls == null ? false : m.server_tls.cert_file != null]
  lacking_files = [for h in local.too_open : h.name if !contains(local.with_files, h.name)]
  only_requires = length(local.too_open) > 0 && local.is_secure && !var.close_http
  client_ca     = var.ca_file != null ? var.ca_file : cluster.certificates.ca_file

  plain_peers = [
    for h in local.order : h
    if !contains(local.has_peer, h.name) || anytrue([
      for u in etcd::member_for(task.listed.members, h).peer_urls : startswith(u, "http:")
    ])
  ]

  too_old = [for v in task.before.versions : v if version_matches(v, version_minor(v) == "3.5" ? "< 3.5.8" : "< 3.4.25")]

  # The files that each host gets. Once the members have TLS, the inventory knows those of a spare.
  is_secure    = length(local.has_server) + length(local.has_peer) == 2 * length(cluster.members)
  like_members = [for h in local.spares : h.name if local.is_secure && h.member.server_tls != null]
  tls          = etcd::add_tls(local.hosts, local.usual_files, local.has_server, local.has_peer, local.like_members)

  # The URLs of all spares change too, even if they get no certificates now: no member may join without TLS.
  inventory   = [for name, h in host : h if name != "localhost"]
  https       = { for h in local.inventory : h.name => etcd::with_https(h.member, false) }
  endpoints   = flatten([for h in cluster.members : local.https[h.name].client_urls])
  from_now_on = { for h in local.inventory : h.name => etcd::with_https(h.member, local.stays_open) }

  stays_open = !var.close_http && length(local.has_http) > 0
  connected  = concat(task.open.clients, task.open.problems)
  needs      = "${join(",", local.endpoints)} and the CA certificate${var.ca_file == null ? "" : " in ${coalesce(var.ca_file, "-")}"}${local.requires ? ", and a client certificate signed by that CA" : ""}"
}

phase "survey" {
  description = "Check that every member is healthy, and read its TLS settings and connected clients."
  on_all      = cluster.members

  task "etcd_members" "listed" {}
  task "etcd_health" "before" {}

  task "assert" "members_serve" {
    locked        = true
    condition     = alltrue([for m in task.before.members : m.serves])
    error_message = "Nothing was changed, because not every member is healthy: ${join("; ", task.before.problems)}. Run `etcdplay repair` first."
  }

  # Some versions of etcd make a learner a voter when its peer URLs change.
  task "assert" "only_voters" {
    locked = true
    condition = (
      !anytrue(task.before.members[*].learner)
      && join(",", sort(task.before.members[*].host)) == join(",", sort(cluster.members[*].name))
    )
    error_message = "Nothing was changed, because the cluster has a learner, or its members differ from the inventory. `etcdplay check` shows which."
  }

  task "assert" "tolerates_restart" {
    condition = (
      var.allow_downtime || etcd::tolerance(length(cluster.members)) > 0
      || alltrue([for u in cluster.endpoints : startswith(u, "https:")]) && !var.close_http
    )
    error_message = "The cluster has fewer than three members, so it is unavailable while one restarts. To accept that, use --var allow_downtime=true."
  }

  task "assert" "may_close" {
    locked        = true
    condition     = !var.close_http || alltrue([for u in cluster.endpoints : startswith(u, "https:")])
    error_message = "close_http would lock etcdplay out: it still uses ${join(", ", cluster.endpoints)}. First run enable-tls without close_http, and update the inventory as that run tells you."
  }

  task "etcd_settings" "installed" {}
  task "certificate_files" "found" {}

  # A member that could not start with its current files would not come back with them either.
  task "etcd_flags" "flags" {}

  # https://github.com/etcd-io/etcd/issues/15495
  task "assert" "serves_both" {
    condition     = var.even_if_old || length(local.has_server) == length(cluster.members) || length(local.too_old) == 0
    error_message = "After some starts, etcd ${join(", ", local.too_old)} serves only https on a port that should serve both http and https. Clients that use http then cannot reach that member until it is restarted. Upgrade to 3.4.25, 3.5.8 or later first. To accept it, use --var even_if_old=true."
  }

  task "assert" "requires_still" {
    condition = (
      local.client_cert_auth || length(local.requiring) == 0
      || cluster.scheme == "https" && length(local.has_server) == length(cluster.members)
    )
    error_message = "Clients of ${join(", ", local.requiring)} need certificates already. Add --var client_cert_auth=true."
  }

  task "assert" "requires_already" {
    condition     = length(local.lacking_files) == 0
    error_message = "Client certificates cannot be required on ${join(", ", local.lacking_files)}, because no server certificate is known there. Write https and a server_tls block with the members' files into the inventory. Members with auto-tls first need cert-file and key-file from your CA."
  }

  # So that a second attempt with another CA changes nothing.
  task "etcd_members" "trusted" {
    for_each  = cluster.members
    when      = contains(local.has_server, each.value.name)
    endpoints = local.https[each.value.name].client_urls
  }

  task "etcd_clients" "open" {}
}

phase "require" {
  description = "Restart one member at a time that has https already, so that it requires client certificates."
  when        = length(local.too_open) > 0

  task "confirm" "certified_clients" {
    when    = length(local.connected) > 0
    message = "Connected now: ${join(", ", local.connected)}. Each client that uses https without a client certificate signed by the CA is locked out."
    typed   = "clients have certificates"
  }

  # The file of the peers has the CA already.
  task "certificate_authority" "client_ca" {
    on_all = [for h in local.too_open : h if local.client_ca != null]
    when   = local.as_listed[target.name].server_tls.ca_file != local.as_listed[target.name].server_tls.peer_ca_file
    path   = local.as_listed[target.name].server_tls.ca_file
    from   = local.client_ca
  }

  task "playbook" "require_certificates" {
    for_each = local.too_open
    source   = "configure-member.hcl"
    with = {
      member         = each.value
      set            = { trusted-ca-file = local.as_listed[each.value.name].server_tls.ca_file, client-cert-auth = "true" }
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "certificates" {
  description = "Install the missing certificates on the hosts. No member uses them yet."
  when        = length(local.tls.lacking) > 0

  task "playbook" "certificates" {
    source = "first-certificates.hcl"
    with = {
      hosts        = local.tls.lacking
      ca_file      = var.ca_file
      ca_key_file  = var.ca_key_file
      sign_command = var.sign_command
      certificates = var.certificates
      valid_for    = var.valid_for
      names        = var.names
    }
  }

  task "etcd_certificates" "fit" {
    on_all = local.tls.lacking
    member = merge(target.member, {
      client_urls        = target.member.server_tls.cert_file == null ? [] : local.https[target.name].client_urls
      peer_urls          = target.member.server_tls.peer_cert_file == null ? [] : local.https[target.name].peer_urls
      listen_client_urls = []
    })

    # With on_hosts, the result that the hosts had no certificate is cached for a second.
    retry { until = self.ok }

    postcondition {
      condition     = self.ok
      error_message = "The certificates of ${target.name} cannot be used: ${join("; ", self.problems)}."
    }
  }
}

# A member needs its certificate to connect to an https peer, so all get theirs before the first peer uses https.
phase "open" {
  description = "Restart one member at a time with its certificates. It then serves clients with http and https."
  when        = length(local.tls.lacking) > 0 || length(local.has_http) > 0

  task "playbook" "open_https" {
    for_each = local.order
    source   = "configure-member.hcl"
    with = {
      member         = each.value
      set            = etcd::tls_flags(local.tls.new[each.value.name])
      client_scheme  = "both"
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  task "etcd_members" "reached" {
    for_each  = cluster.members
    endpoints = local.https[each.value.name].client_urls
  }
}

phase "peers" {
  description = "Switch the peer URLs to https, one member at a time."
  when        = length(local.plain_peers) > 0

  task "playbook" "secure_peers" {
    for_each = local.plain_peers
    source   = "enable-tls-member.hcl"
    with     = { member = each.value, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
  }
}

phase "close" {
  description = "Restart one member at a time without http."
  when        = var.close_http

  task "confirm" "clients" {
    when    = length(local.has_http) > 0 && length(local.connected) > 0
    message = "Connected now: ${join(", ", local.connected)}. A connection does not show whether it uses http or https. Each client that does not have ${local.needs} is locked out."
    typed   = "clients use https"
  }

  task "playbook" "close_http" {
    for_each = local.order
    source   = "configure-member.hcl"
    with = {
      member         = each.value
      set            = {}
      client_scheme  = "https"
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

output "clients" {
  value       = !local.stays_open ? null : "Give each client ${local.needs}. ${length(local.connected) == 0 ? "" : "Connected when this run started: ${join(", ", local.connected)}. "}Then turn http off: `etcdplay run enable-tls --var close_http=true`."
  description = "What clients need before http can be turned off; null if it is off."
}

locals {
  # etcdplay presents the certificate of a member: the one that the first member has, or else the one that it gets.
  first    = cluster.members[0].name
  borrowed = contains(local.with_files, local.first) ? local.as_listed[local.first].server_tls : local.usual_files
}

# This output depends on no task, so the run itself can use it to connect to the members.
output "inventory_tls" {
  value = cluster.scheme == "https" && !local.client_cert_auth ? null : {
    on_hosts  = local.client_cert_auth || var.ca_file == null
    ca_file   = local.client_cert_auth ? local.borrowed.ca_file : coalesce(var.ca_file, local.ca)
    cert_file = local.client_cert_auth ? local.borrowed.cert_file : null
    key_file  = local.client_cert_auth ? local.borrowed.key_file : null
  }
  description = "The tls block that the inventory needs from now on, if it has none, or one without a client certificate."
}

output "inventory_hosts" {
  value = { for h in local.inventory : h.name => merge(local.from_now_on[h.name], {
    server_tls = one([for name, files in local.tls.all : files if name == h.name])
  }) }
  description = "The URLs and certificate files of the hosts from now on."
}
