playbook "bootstrap" {
  language    = 1
  version     = "1.0.0"
  description = "Create a new cluster on the hosts that the inventory lists as members."
}

headline { text = "create a new, empty cluster on ${join(", ", local.names)}" }

variable "method" {
  default     = "static"
  description = "How the members find each other at their first start: \"static\" (addresses from the inventory), \"srv\" (DNS records) or \"discovery\" (a registry kept by another etcd). Later starts do not need it."

  validation {
    condition     = contains(["static", "srv", "discovery"], var.method)
    error_message = "Unknown method ${var.method}. Use static, srv or discovery."
  }

  validation {
    condition = (var.method == "discovery") == (length([
      for given in [var.discovery_endpoints != null, var.discovery_service != null, var.discovery_url != null] :
      given if given
    ]) == 1)
    error_message = "The method discovery requires exactly one of discovery_endpoints, discovery_service and discovery_url. The other methods accept none of them."
  }
}

variable "srv_domain" {
  type        = string
  default     = null
  description = "The domain of the records _etcd-server._tcp (with TLS: _etcd-server-ssl._tcp) that name the members' peer URLs."

  validation {
    condition     = (var.method == "srv") == (var.srv_domain != null)
    error_message = "The method srv requires srv_domain. The other methods do not accept it."
  }
}

variable "srv_name" {
  type        = string
  default     = null
  description = "The suffix of the service name in the records, if one domain has several clusters."
}

variable "discovery_endpoints" {
  type        = list(string)
  default     = null
  description = "Client URLs of the etcd that keeps the registry. It must serve the v3 API for members with etcd 3.6 or later, and run with --enable-v2 for older members."
}

variable "discovery_token" {
  type        = string
  default     = null
  description = "The token to register under at discovery_endpoints. Default: a new one."
}

variable "discovery_service" {
  type        = string
  default     = null
  description = "The URL of a discovery service for etcd up to 3.6, which returns a new token at /new."
}

variable "discovery_url" {
  type        = string
  default     = null
  description = "The URL of a token that a discovery service returned earlier."
}

variable "discovery_ca_file" {
  type        = string
  default     = null
  description = "The CA file that verifies the registry's certificate, for https in discovery_endpoints with the v3 API. A path on every host, as etcd sees it. Default: the CAs that the host trusts, which the v2 API always uses."
}

variable "discovery_cert_file" {
  type        = string
  default     = null
  description = "The client certificate that the members present to the registry, a file on every host. etcdplay itself presents the operator's certificate from the inventory."
}

variable "discovery_key_file" {
  type        = string
  default     = null
  description = "The key of discovery_cert_file, a file on every host. etcdplay does not read it."

  validation {
    condition     = (var.discovery_key_file == null) == (var.discovery_cert_file == null)
    error_message = "discovery_cert_file and discovery_key_file belong together: set both or neither."
  }
}

variable "token" {
  type        = string
  default     = null
  description = "The initial cluster token. Default: the inventory's token followed by the ID of this run, which makes it unique."
}

variable "etcd" {
  type        = string
  default     = null
  description = "The path of the etcd binary on the hosts. Needed only if the unit does not show which etcd it runs."
}

variable "form_timeout" {
  default     = "3m"
  description = "How long the members may take to find each other and become healthy."
}

include "certificates/first" {}
include "certificates/files" {}

locals {
  # With a source of certificates, the hosts get them: where server_tls says, or else in the directory.
  installs = anytrue([for source in [var.certificates, var.sign_command, var.ca_key_file] : source != null])
  members = { for h in cluster.members : h.name => (
    local.installs && h.member.server_tls == null ? merge(h.member, { server_tls = local.usual_files }) : h.member
  ) }
  first_files = local.members[cluster.members[0].name].server_tls
  missing     = etcd::missing_https(local.members, cluster.scheme, local.installs, var.client_cert_auth)
  open_to_all = [for name, m in local.members : name if m.server_tls == null ? true : !m.server_tls.client_cert_auth]

  size            = length(cluster.members)
  names           = cluster.members[*].name
  initial_cluster = etcd::initial_cluster(cluster.members)
  token           = coalesce(var.token, etcd::new_token(cluster.token, run.id))
  above           = dirname(cluster.data_dir)
  others          = [for h in values(host) : h if !contains(concat(local.names, ["localhost"]), h.name)]

  version = distinct([for name, r in task.hosts : r.version])[0]

  discovery_files = compact([var.discovery_ca_file, var.discovery_cert_file, var.discovery_key_file])
  reaches         = compact(concat(coalesce(var.discovery_endpoints, []), [var.discovery_service, var.discovery_url]))

  # etcd 3.6 supports both the v2 API and the v3 API for discovery, 3.7 only the v3 API.
  discovery_api = var.discovery_endpoints != null && version_matches(local.version, ">= 3.6.0") ? 3 : 2
  found_by      = var.method == "discovery" ? task.registry.flags : local.named
  named = { for flag, value in {
    initial-cluster    = var.method == "static" ? local.initial_cluster : null
    discovery-srv      = var.srv_domain
    discovery-srv-name = var.srv_name
  } : flag => value if value != null }

  # If a launch is refused because something else changed the host first, rescue leaves everything as it is.
  left_alone = "Left alone: "

  # For the messages of the survey.
  cluster_exists = length(task.elsewhere.clusters) > 0 ? "A cluster already exists" : "Cannot determine whether a cluster already exists"
  clear_package  = "It is the unused cluster of an etcd package. To move it away:"
  not_empty = [
    for name, r in task.hosts :
    "${name}: ${join("; ", r.why)}.${r.untouched ? " ${local.clear_package} `etcdplay run clear-package --var hosts=${name}`" : ""}" if !r.ready
  ]

  # What follows a discovery that failed.
  next_token = var.discovery_token == null && var.discovery_url == null ? "The next attempt creates a new one." : "Start a new run with a new token."
}

phase "survey" {
  description = "Check that no host has a member or data of one."
  on_all      = cluster.members

  include "most-members" {}

  task "assert" "names_differ" {
    locked = true
    condition = (
      length(distinct(cluster.members[*].member.name)) == local.size
      && length(distinct(flatten(cluster.members[*].member.peer_urls)))
      == length(flatten(cluster.members[*].member.peer_urls))
    )
    error_message = "Two members have the same name or peer URL: ${local.initial_cluster}. Give each host in the inventory its own."
  }

  task "etcd_host" "hosts" {
    listen_peer_urls   = target.member.listen_peer_urls
    listen_client_urls = target.member.listen_client_urls
    etcd               = var.etcd
    reaches            = local.reaches
    needs              = local.discovery_files
  }

  # A cluster that has lost these hosts may still run on others.
  task "etcd_peers" "elsewhere" { urls = flatten(local.others[*].member.peer_urls) }

  # A member that hangs, or requires client certificates from its peers, accepts connections but does not
  # identify itself.
  task "assert" "no_cluster_elsewhere" {
    locked        = true
    condition     = length(task.elsewhere.answering) == 0
    error_message = "${local.cluster_exists}: ${join("; ", task.elsewhere.answering)}. A second cluster with the same addresses would break it (Q17). If these hosts run something else, remove them from this inventory."
  }

  task "assert" "nothing_there" {
    locked        = true
    condition     = alltrue([for name, r in task.hosts : r.ready])
    error_message = "bootstrap requires empty hosts (Q17). ${join(" ", local.not_empty)}"
  }

  task "assert" "one_version" {
    condition     = length(distinct([for name, r in task.hosts : r.version])) == 1
    error_message = "The hosts have different versions of etcd: ${join(", ", [for name, r in task.hosts : "${name} ${r.version}"])}. Install the same version on all of them."
  }

  # If the user etcd owns a directory, it could swap entries while root creates or moves them. Debian's package
  # installs it that way.
  task "stat" "above_data" {
    when   = cluster.layout == "debian"
    path   = local.above
    follow = true

    postcondition {
      condition     = self.owner != "etcd"
      error_message = "The parent directory of ${cluster.data_dir} belongs to the user etcd, so root cannot safely create anything in it. Run this once on ${target.name}: chown root: ${local.above} && chmod 0755 ${local.above}."
    }
  }

  task "assert" "wants_tls" {
    condition     = local.installs ? cluster.scheme == "https" : !var.client_cert_auth && var.ca_file == null
    error_message = "A cluster with TLS needs scheme = \"https\" in its cluster block, https in the URLs that the inventory states, and one of ca_key_file, sign_command and certificates."
  }

  task "assert" "urls_have_tls" {
    condition = length(local.missing.advice) == 0
    error_message = join(" ", concat(
      ["The cluster should use TLS, but members would have http URLs."], local.missing.advice,
      local.installs ? [] : ["For a cluster without TLS, write scheme = \"http\" into the cluster block."],
    ))
  }

  task "assert" "clients_need_certificates" {
    condition     = !var.client_cert_auth || length(local.open_to_all) == 0
    error_message = "client_cert_auth would have no effect on ${join(", ", local.open_to_all)}, because server_tls takes precedence. Write ca_file and client_cert_auth = true into that block of the inventory."
  }

  # With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the member.
  task "etcd_certificates" "certificates" {
    when   = !local.installs
    member = target.member
    peers  = flatten(cluster.members[*].member.peer_urls)
    domain = var.srv_domain

    postcondition {
      condition     = self.ok
      error_message = "The certificates of ${target.name} do not allow it to be a member: ${join("; ", self.problems)}."
    }
  }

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
}

phase "certificates" {
  description = "Install the certificates on the hosts."
  when        = local.installs

  task "playbook" "first_certificates" {
    source = "first-certificates.hcl"
    with = {
      hosts        = [for h in cluster.members : merge(h, { member = local.members[h.name] })]
      ca_file      = var.ca_file
      ca_key_file  = var.ca_key_file
      sign_command = var.sign_command
      certificates = var.certificates
      valid_for    = var.valid_for
      names        = compact(concat(var.names, [var.srv_domain]))
    }
  }

  task "etcd_certificates" "new_certificates" {
    on_all = cluster.members
    member = local.members[target.name]
    domain = var.srv_domain

    # With on_hosts, the result that the hosts had no certificate is cached for a second.
    retry { until = self.ok }

    postcondition {
      condition     = self.ok
      error_message = "The certificates of ${target.name} cannot be used: ${join("; ", self.problems)}."
    }
  }
}

phase "form" {
  description = "Configure all members, start them in parallel, and wait until they have found each other."
  on_all      = cluster.members

  # Checked again just before the first change, and again when an interrupted run resumes.
  task "etcd_host" "clean" {
    listen_peer_urls   = target.member.listen_peer_urls
    listen_client_urls = target.member.listen_client_urls
    etcd               = var.etcd
    reaches            = local.reaches
    needs              = local.discovery_files
  }

  task "assert" "all_clean" {
    locked        = true
    condition     = alltrue([for name, r in task.clean : r.ready])
    error_message = "A host has changed since the survey. ${join(" ", [for name, r in task.clean : "${name}: ${join("; ", r.why)}." if !r.ready])}"
  }

  task "etcd_discovery" "registry" {
    when      = var.method == "discovery"
    on        = cluster.members[0]
    api       = local.discovery_api
    size      = local.size
    endpoints = var.discovery_endpoints
    token     = var.discovery_token
    service   = var.discovery_service
    url       = var.discovery_url
    ca_file   = var.discovery_ca_file
    cert_file = var.discovery_cert_file
    key_file  = var.discovery_key_file
  }

  include "join/data-dir" {}

  # Flags in a drop-in, or in Debian's layout variables in a file; never both.
  task "systemd_dropin" "begin_new" {
    when = cluster.layout != "debian"
    name = cluster.dropin
    content = templatefile("templates/etcd-member-new.conf.tmpl", {
      name     = target.member.name
      member   = local.members[target.name]
      found_by = local.found_by
      token    = local.token
    })
  }

  task "file" "begin_new_variables" {
    when = cluster.layout == "debian"
    path = cluster.env_file
    content = templatefile("templates/etcd-new.default.tmpl", {
      name     = target.member.name
      member   = local.members[target.name]
      data_dir = cluster.data_dir
      found_by = local.found_by
      token    = local.token
    })
  }

  # Otherwise a flag that this version of etcd does not support would show up only as a failed start.
  task "etcd_flags" "flags" {}

  # A member reports that it is ready only once there is a quorum, so this does not wait for any of them.
  task "systemd_unit" "launch" {
    state = "started"
    wait  = false

    precondition {
      condition     = task.clean[target.name].ready
      error_message = "${local.left_alone}${target.name} has changed since this run configured it. ${join("; ", task.clean[target.name].why)}."
    }
  }

  task "systemd_unit" "up" {
    state   = "started"
    timeout = var.form_timeout
  }

  task "etcd_health" "formed" {
    wait_for = "healthy"
    hash     = true
    timeout  = var.form_timeout
  }

  task "etcd_members" "members" {
    postcondition {
      condition     = self.initial_cluster == local.initial_cluster
      error_message = "The cluster has the members ${self.initial_cluster}, expected ${local.initial_cluster}."
    }
  }

  rescue {
    task "systemd_journal" "why" {
      when  = contains(keys(task.launch), target.name)
      lines = 50
    }

    task "assert" "token_is_spent" {
      when          = var.method == "discovery" && task.registry.token != null && length(task.launch) > 0
      condition     = task.registry.token == null
      error_message = "Members may have registered under the token ${task.registry.token}, so it cannot be used again. ${local.next_token}"
    }

    # A cluster that has a quorum and was written to is in use, and is not stopped.
    task "etcd_health" "in_use" { when = length(task.launch) > 0 }

    task "systemd_unit" "in_use_at_boot" {
      when  = coalesce(task.in_use.revision, 0) > 1
      state = "enabled"
    }

    task "systemd_unit" "stop_all" {
      when = (
        contains(keys(task.launch), target.name)
        && task.launch[target.name].status != "skipped"
        && !startswith(error.message, local.left_alone)
        && coalesce(task.in_use.revision, 0) <= 1
      )
      state          = "stopped"
      allow_downtime = true
    }

    # Data of a failed attempt would make the next one refuse to start. Each start has its own ID.
    task "move" "half_made" {
      when       = task.stop_all[target.name].status == "ok" && task.stop_all[target.name].invocation_id != ""
      from       = cluster.data_dir
      to         = "${cluster.data_dir}.half-made-${run.id}-${substr(task.stop_all[target.name].invocation_id, 0, 8)}"
      missing_ok = true
    }
  }
}

phase "settle" {
  description = "Set every configuration to \"existing\", so that a member that loses its data cannot start a second cluster."
  on_all      = cluster.members

  task "systemd_dropin" "existing" {
    when = cluster.layout != "debian"
    name = cluster.dropin
    content = templatefile("templates/etcd-member.conf.tmpl", {
      name                  = target.member.name
      member                = local.members[target.name]
      initial_cluster       = local.initial_cluster
      initial_cluster_state = "existing"
      token                 = local.token
    })
  }

  task "file" "existing_variables" {
    when = cluster.layout == "debian"
    path = cluster.env_file
    content = templatefile("templates/etcd.default.tmpl", {
      name                  = target.member.name
      member                = local.members[target.name]
      data_dir              = cluster.data_dir
      initial_cluster       = local.initial_cluster
      initial_cluster_state = "existing"
      token                 = local.token
    })
  }

  # Otherwise the cluster would stay down after a loss of power.
  task "systemd_unit" "at_boot" { state = "enabled" }

  # The cluster is serving even if this phase fails, so it must start at boot.
  rescue {
    task "systemd_unit" "formed_at_boot" { state = "enabled" }
  }
}

phase "prove" {
  description = "Check that every member is healthy, on the same version and with the same data."

  task "etcd_health" "proof" {
    wait_for = "healthy"
    members  = local.names
    hash     = true
    timeout  = var.form_timeout

    postcondition {
      condition     = length(self.versions) == 1
      error_message = "The members run different versions: ${join(", ", self.versions)}."
    }
  }
}

output "token" {
  value       = local.token
  description = "The initial cluster token that the members use."
}

include "size" {}

output "endpoints" {
  value       = cluster.endpoints
  description = "The client URLs of the members."
}

output "cluster_id" {
  value       = task.proof.cluster_id
  description = "The ID of the new cluster, hex."
}

output "inventory_members" { value = cluster.members[*].name }

# This output depends on no task, so the run itself can use it to connect to the members.
output "inventory_tls" {
  value = !local.installs ? null : {
    on_hosts  = local.first_files.ca_file != null
    ca_file   = coalesce(local.first_files.ca_file, var.ca_file)
    cert_file = local.first_files.ca_file == null ? null : local.first_files.cert_file
    key_file  = local.first_files.ca_file == null ? null : local.first_files.key_file
  }
  description = "The tls block that the inventory needs, if it has none."
}

# For extensions.
locals {
  needs_https  = local.missing.advice
  secure_lines = local.missing.lines
  plain_urls   = local.missing.plain
  all_plain    = local.missing.all_plain
  secured      = { for name, urls in local.missing.plain : name => keys(urls) }
  url_names    = { cert_file = "client_urls", peer_cert_file = "peer_urls" }
  no_files     = { cert_file = null, peer_cert_file = null, client_cert_auth = false }
  stays_plain  = [for h in ["127.0.0.1", "localhost", "[::1]"] : "http://${h}:" if !var.client_cert_auth]
}
