playbook "bootstrap" {
  language    = 1
  version     = "1.0.0"
  description = "Create a new cluster on the hosts that the inventory lists as members."
}

headline {
  text     = "create a new, empty cluster on ${join(", ", local.names)}"
  way_back = "no data is replaced; stop-member with allow_downtime=true stops the new members"
}

# The variable method, and those of the methods srv and discovery.
include "bootstrap/methods" {}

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
  description = "How long the members may take to find each other and become healthy. The default counts only the time without progress; a value that you set limits the total."
}

include "certificates/first" {}
include "certificates/files" {}

locals {
  # Clients need a password if the inventory has an auth block. Otherwise they need a certificate, if they use TLS.
  authenticates    = cluster.auth.username != ""
  clients_use_tls  = anytrue([for u in flatten(cluster.members[*].member.client_urls) : startswith(u, "https:")])
  client_cert_auth = coalesce(var.client_cert_auth, cluster.client_cert_auth, local.clients_use_tls && !local.authenticates)

  # A ca_file in server_tls describes only the listeners with https, so one with http on loopback may stay.
  excludes_http = coalesce(var.client_cert_auth, local.client_cert_auth && !cluster.client_cert_auth_implied)

  as_listed = etcd::require_client_certs({ for h in cluster.members : h.name => h.member }, local.client_cert_auth, null)

  # With a source of certificates, the hosts get them: where server_tls says, or else in the directory.
  installs = anytrue([for source in [var.certificates, var.sign_command, var.ca_key_file] : source != null])
  members = { for name, m in local.as_listed : name => (
    local.installs && m.server_tls == null ? merge(m, { server_tls = local.usual_files }) : m
  ) }
  first_files = local.members[cluster.members[0].name].server_tls
  needs_tls   = local.installs || local.client_cert_auth
  missing     = etcd::missing_https(local.members, cluster.scheme, local.needs_tls, local.excludes_http)
  open_to_all = [for name, m in local.members : name if m.server_tls == null ? true : !m.server_tls.client_cert_auth]

  size            = length(cluster.members)
  names           = cluster.members[*].name
  initial_cluster = etcd::initial_cluster(cluster.members)
  token           = coalesce(var.token, etcd::new_token(cluster.token, run.id))
  others          = [for h in values(host) : h if !contains(concat(local.names, ["localhost"]), h.name)]

  version = distinct([for name, r in task.hosts : r.version])[0]

  # If a launch is refused because something else changed the host first, rescue leaves everything as it is.
  left_alone = "Left alone: "

  # For the messages of the survey.
  cluster_exists = length(task.elsewhere.clusters) > 0 ? "A cluster already exists" : "Cannot determine whether a cluster already exists"
  clear_package  = "It is the unused cluster of an etcd package. To move it away:"
  not_empty = [
    for name, r in task.hosts :
    "${name}: ${join("; ", r.why)}.${r.untouched ? " ${local.clear_package} `etcdplay run clear-package --var hosts=${name}`" : ""}" if !r.ready
  ]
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

  include "bootstrap/needs" {}

  task "etcd_host" "hosts" {
    gets               = contains(local.lacking_etcd, target.name) ? local.version_to_install : null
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

  task "etcd_peer_ports" "peer_ports" {}

  task "stat" "above_data" {
    path   = dirname(cluster.data_dir)
    follow = true
  }

  # The scheme, the URLs and the certificates must fit each other.
  include "bootstrap/tls-checks" {}

  # The DNS records and the etcd version must fit the method.
  include "bootstrap/method-checks" {}

  # The plan warns if the cluster would lack credentials, compaction or backups.
  task "etcd_review" "planned_review" {
    member        = local.members[target.name]
    settings      = cluster.settings[target.name]
    authenticates = local.authenticates
  }

  # Installs user, binary, unit and certificates on hosts that lack them, if the inventory allows it.
  include "bootstrap/prepare" {}
}

phase "certificates" {
  description = "Install the certificates on the hosts."
  when        = local.installs && length(local.lacking_certificates) < local.size

  task "playbook" "first_certificates" {
    source = "first-certificates.hcl"
    with   = merge(local.signing, { hosts = [for h in cluster.members : merge(h, { member = local.members[h.name] })] })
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
    token              = local.token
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

  # Members that have the data of an earlier attempt do not register again.
  task "etcd_attempt" "registered" {
    when  = var.method == "discovery"
    token = local.token
  }

  task "etcd_discovery" "registry" {
    when      = var.method == "discovery" && !anytrue([for r in task.registered : r.own == true])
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

  # Creates the data directory, and gives its parent to root. Sets local.continues if an earlier attempt has left data.
  include "bootstrap/directories" {}

  # Writes the site's own drop-in or environment file, if it has one.
  include "bootstrap/own-new-file" {}

  # The settings go where the unit reads them. Only Container Linux gets the drop-in from the template.
  task "etcd_configure" "configure" {
    when                  = !local.has_own_new_file[target.name] && !local.continues
    bootstraps            = true
    member                = local.members[target.name]
    initial_cluster_state = "new"
    token                 = local.token
    settings              = merge(cluster.settings[target.name], local.found_by)
    dropin = templatefile("templates/etcd-member-new.conf.tmpl", {
      name     = target.member.name
      member   = local.members[target.name]
      found_by = local.found_by
      token    = local.token
    })
  }

  task "systemd_unit" "unmask" { state = "unmasked" }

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

  # If this phase fails: stops the members and moves their data aside, unless the cluster is already in use.
  include "bootstrap/rescue" {}
}

phase "settle" {
  description = "Set every configuration to \"existing\", so that a member that loses its data cannot start a second cluster."
  on_all      = cluster.members

  # Writes the site's own drop-in or environment file, if it has one.
  include "bootstrap/own-existing-file" {}

  task "etcd_configure" "configure_existing" {
    when                  = !local.has_own_existing_file[target.name]
    member                = local.members[target.name]
    initial_cluster       = local.initial_cluster
    initial_cluster_state = "existing"
    token                 = local.token
  }

  # Otherwise the cluster would stay down after a loss of power.
  task "systemd_unit" "at_boot" { state = "enabled" }

  # The cluster is serving even if this phase fails, so it must start at boot.
  rescue {
    task "systemd_unit" "formed_at_boot" { state = "enabled" }
  }
}

phase "protect" {
  description = "Turn authentication on, with the user and the password of the inventory's auth block."
  when        = local.authenticates

  task "etcd_auth" "authentication" { enabled = true }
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

  task "etcd_review" "review" {
    on_all        = cluster.members
    authenticates = local.authenticates
  }
}

include "bootstrap/outputs" {}
