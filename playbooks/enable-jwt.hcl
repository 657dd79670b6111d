playbook "enable-jwt" {
  language    = 1
  version     = "1.0.0"
  description = "Make etcd issue JWTs to clients that authenticate, so that a restart does not invalidate their tokens. Copies the key to the hosts, and restarts one member at a time. Clients have to authenticate again once, and from then on after each change of users or roles. Patroni before 3.2 needs a restart after such a change."
}

headline {
  text = "give clients JWTs that are signed with this key, one member at a time; they have to authenticate again once"
}

variable "key" {
  type        = string
  description = "The absolute path of a private RSA key on this machine, created for example with: openssl genrsa -out jwt.key 2048. Whoever has it can act as any user of etcd. A different key replaces the one on the hosts."

  validation {
    condition     = startswith(var.key, "/")
    error_message = "Write the absolute path of the key: --var key=$PWD/${var.key}."
  }
}

variable "ttl" {
  type        = string
  description = "How long a token is valid, such as 87600h for ten years. Unlike a simple token, a JWT also expires while it is in use, and not all clients authenticate again then."

  validation {
    condition     = can(timeadd("2000-01-01T00:00:00Z", var.ttl)) && !startswith(var.ttl, "-")
    error_message = "Write ttl as a number with s, m or h, such as 87600h."
  }
}

variable "spares" {
  type        = list(host)
  default     = []
  description = "Additional hosts that get the key, so that they can become members. They need etcd's user."
}

variable "directory" {
  default     = "/etc/etcd-jwt"
  description = "The directory for the key on the hosts. A container has to see it at the same path."
}

include "restart/options" {}

locals {
  with_key = distinct(concat(cluster.members, var.spares))
  key_file = "${var.directory}/jwt.key"

  # etcd reads the key only when it starts.
  with_old_key = [for h in cluster.members : h if task.key[h.name].changed && !contains(task.set_tokens.changed, h.name)]
}

phase "key" {
  description = "Copy the key to the hosts. Only etcd's user can read it there."
  on_each     = local.with_key

  task "directory" "folder" {
    path = var.directory
    mode = "0755"
  }

  task "upload" "key" {
    from      = var.key
    path      = local.key_file
    mode      = "0600"
    sensitive = true
  }

  task "chown" "owner" {
    path  = local.key_file
    owner = cluster.user
  }
}

phase "configure" {
  description = "Restart one member at a time with that key."

  task "playbook" "set_tokens" {
    source = "configure.hcl"
    with = {
      set            = { auth-token = "jwt,priv-key=${local.key_file},sign-method=RS256,ttl=${var.ttl}" }
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  task "playbook" "load_key" {
    when   = length(local.with_old_key) > 0
    source = "rolling-restart.hcl"
    with   = { members = local.with_old_key, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
  }
}
