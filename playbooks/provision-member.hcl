# Adds a member before its machine exists. The numbers are those of the CoreOS guide.
#   1. Add the member.
#   2. Keep the response, in local.settings.
#   3. Write the files that provision the machine with it.
#   4. Wait for the machine, and check the health of the cluster.
playbook "provision-member" {
  language    = 1
  version     = "1.0.0"
  description = "Add a machine that does not exist yet: write the files to provision it with, and wait until it joins."
}

headline {
  text     = "add ${var.new.name}, and wait up to ${var.arrival_timeout} for its machine"
  way_back = "`etcdplay run remove-member --var member=${var.new.name}`"
}

variable "new" {
  type        = host
  description = "The new machine, as the inventory describes it: its name, address and member. etcdplay does not contact it before it has joined."
}

variable "directory" {
  type        = string
  description = "The absolute path of a directory on this machine. The files to provision the new machine with are written there."

  validation {
    condition     = startswith(var.directory, "/")
    error_message = "${var.directory} is not an absolute path."
  }
}

variable "etcd_version" {
  type        = string
  default     = null
  description = "The version of etcd that the machine should run, such as 3.5.16. Default: the version of its operating system."
}

variable "allow_two" {
  default     = false
  description = "Allow a cluster of two members, which stops if either of them fails."
}

variable "arrival_timeout" {
  default     = "1h"
  description = "How long to wait until the machine is created, has booted and has joined. After that the learner is removed again."
}

include "health-timeout" {}

locals {
  endpoints = cluster.endpoints
  size      = task.before.count + 1
  member    = var.new.member
  tls       = local.member.server_tls

  wrong_release = var.etcd_version == null ? "" : etcd::why_not_join(var.etcd_version, task.before_health.members[*].version)
  less_secure   = etcd::why_less_secure([var.new], task.before.members, host)

  # The keys of the etcd section of a Container Linux Config. Keys that are null are omitted.
  settings = {
    version                     = var.etcd_version
    name                        = task.add.name
    listen_peer_urls            = join(",", local.member.listen_peer_urls)
    listen_client_urls          = join(",", local.member.listen_client_urls)
    initial_advertise_peer_urls = task.add.initial_advertise_peer_urls
    initial_cluster             = task.add.initial_cluster
    initial_cluster_state       = task.add.initial_cluster_state
    initial_cluster_token       = cluster.token
    advertise_client_urls       = join(",", local.member.client_urls)

    cert_file             = local.tls == null ? null : local.tls.cert_file
    key_file              = local.tls == null ? null : local.tls.key_file
    trusted_ca_file       = local.tls == null ? null : local.tls.ca_file
    client_cert_auth      = local.tls == null ? null : local.tls.client_cert_auth
    peer_cert_file        = local.tls == null ? null : local.tls.peer_cert_file
    peer_key_file         = local.tls == null ? null : local.tls.peer_key_file
    peer_trusted_ca_file  = local.tls == null ? null : local.tls.peer_ca_file
    peer_client_cert_auth = local.tls == null ? null : local.tls.peer_client_cert_auth
  }
}

phase "survey" {
  description = "Check that the cluster can accept a new member."

  include "join/healthy" {}

  task "assert" "no_less_safe" {
    locked        = true
    condition     = task.before.count != 1 || var.allow_two
    error_message = "A cluster of two members is less safe than one member: it stops if either of them fails. If you add a third member right afterwards, use --var allow_two=true."
  }

  include "most-members" {}

  task "assert" "release_joins" {
    condition     = local.wrong_release == ""
    error_message = "With this etcd_version, ${var.new.name} would have ${local.wrong_release}."
  }

  include "join/no-less-secure" {}

  task "stat" "directory" {
    on   = localhost
    path = var.directory
  }

  task "assert" "is_directory" {
    condition     = task.directory.is_dir
    error_message = "${var.directory} is not a directory on this machine. Create it first."
  }

  task "assert" "not_in_debians_layout" {
    condition     = cluster.layout == "etcd-member"
    error_message = "These files provision only machines whose etcd is configured as on Container Linux, by a drop-in. Install etcd on the machine, then add it: `etcdplay run scale --var new=${var.new.name}`."
  }
}

phase "provision" {
  description = "Add the member as a learner, write its configuration from the response, and wait until it joins."
  on          = localhost

  # Always a learner: a voter would count towards the quorum at once, even if the machine never starts.
  task "etcd_member_add" "add" {
    name      = local.member.name
    peer_urls = local.member.peer_urls
    learner   = true
  }

  task "file" "container_linux" {
    path    = "${var.directory}/${var.new.name}.clc.yaml"
    content = clct::config(local.settings)
  }

  task "file" "butane" {
    path    = "${var.directory}/${var.new.name}.bu"
    content = butane::config(local.settings)
  }

  task "file" "dropin" {
    path    = "${var.directory}/${var.new.name}.${cluster.dropin}"
    content = clct::dropin(local.settings)
  }

  task "etcd_members" "arrived" {
    timeout = var.arrival_timeout

    retry {
      attempts     = 1000000
      interval     = "100ms"
      backoff      = 2
      max_interval = "5s"
      until        = anytrue([for m in self.members : m.id == task.add.id && m.started])
    }
  }

  task "etcd_member_promote" "promote" {
    id      = task.add.id
    timeout = var.health_timeout
  }

  rescue {
    # It may have been promoted before the failure.
    task "etcd_member_remove" "undo_add" {
      when            = task.add.id != null
      id              = task.add.id
      even_if_healthy = true
    }
  }
}

phase "prove" {
  description = "Check that every member is healthy and has the same data."

  task "etcd_health" "proof" {
    endpoints = concat(cluster.endpoints, local.member.client_urls)
    wait_for  = "healthy"
    hash      = true
    timeout   = var.health_timeout
  }
}

output "member_id" {
  value       = task.add.id
  description = "The ID of the new member, hex."
}

output "files" {
  value       = [task.container_linux.path, task.butane.path, task.dropin.path]
  description = "The files to provision the machine with: a Container Linux Config, a Butane file, and the drop-in alone. Use one of them."
}
