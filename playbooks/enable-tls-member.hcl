playbook "enable-tls-member" {
  language    = 1
  version     = "1.0.0"
  description = "Switch the peer URLs of one member to https. All members must have their peer certificates. enable-tls calls this playbook for each member."
}

include "member" {}
include "restart/options" {}

locals {
  own    = etcd::member_for(task.listed.members, var.member)
  secure = distinct([for u in local.own.peer_urls : replace(u, "http://", "https://")])
}

# The member list has both URLs while the settings change, and etcd tries one after the other. So the others reach
# the member with its old settings and with its new ones, whenever this is interrupted.
phase "peers" {
  description = "List the member with both URLs, restart it with https, and drop the old URL."

  task "etcd_members" "listed" {}

  task "assert" "has_member" {
    condition     = local.own != null
    error_message = "No member of the running cluster has the peer URL of ${var.member.name}."
  }

  task "etcd_member_update" "list_both" {
    id        = local.own.id
    peer_urls = distinct(concat(local.own.peer_urls, local.secure))
    moved     = var.allow_downtime # the old URL stays, so this is also safe if the quorum needs the member
  }

  task "playbook" "switch" {
    source = "configure-member.hcl"
    with = {
      member         = var.member
      set            = {}
      peer_scheme    = "https"
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  # A member also serves if only its own connections work. Two such members would not reach each other.
  task "certificate_handshakes" "accepted" {
    on_all = cluster.members
    peers  = local.secure

    postcondition {
      condition     = self.ok && length(setsubtract(local.secure, self.unreached)) == length(local.secure)
      error_message = "${target.name} cannot open a TLS connection to ${var.member.name}: ${join("; ", concat(self.problems, [for u in self.unreached : "${u} does not answer"]))}."
    }
  }

  task "etcd_member_update" "list_https" {
    id        = local.own.id
    peer_urls = local.secure
    moved     = var.allow_downtime
  }
}
