playbook "certificates-member" {
  language    = 1
  version     = "1.0.0"
  description = "Activate the staged certificates of one host, and verify them by TLS handshakes. If that fails, the old ones are put back. renew-certificates and rotate-ca call this playbook for each member."
}

include "member" {}

variable "wanted" {
  type = list(object({
    cert_file = string, key_file = string, roles = list(string), names = list(string), common_name = string
  }))
  description = "The member's certificates, as passed to certificate_stage."
}

variable "files" {
  type        = list(string)
  description = "The result of certificate_stage that is named files."
}

variable "restart" {
  default     = false
  description = "Restart the member, because it reads a copy of the files."
}

variable "may_be_down" {
  type        = list(string)
  default     = []
  description = "The URLs that need not answer."
}

variable "outage" {
  default     = false
  description = "Certificates have expired: do not wait for a quorum, and do not roll back. The calling playbook verifies the new certificates."
}

include "restart/options" {}

phase "switch" {
  description = "Replace the files, and test a TLS handshake with every peer."
  on          = var.member

  task "certificate_switch" "switch" {
    wanted = var.wanted
    files  = var.files

    postcondition {
      condition     = self.changed || length(var.files) == 0 || var.outage
      error_message = "The staged files on ${var.member.name} are gone. Run `etcdplay abort ${run.id}`, then start a new run."
    }
  }

  task "playbook" "load_certificates" {
    when   = var.restart && !var.outage
    source = "restart-member.hcl"
    with   = { member = var.member, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
  }

  # A member becomes active only with a quorum.
  task "systemd_unit" "restart_at_once" {
    when           = var.restart && var.outage
    state          = "restarted"
    wait           = false
    keep_release   = true
    allow_downtime = true
  }

  task "certificate_handshakes" "certificates_proved" {
    when = !var.outage

    retry { until = self.ok && alltrue([for u in self.unreached : contains(var.may_be_down, u)]) }

    postcondition {
      condition     = self.ok && alltrue([for u in self.unreached : contains(var.may_be_down, u)])
      error_message = "The new certificates of ${var.member.name} could not be verified: ${join("; ", concat(self.problems, [for u in setsubtract(self.unreached, var.may_be_down) : "${u} does not answer"]))}.${self.stale ? " After `etcdplay abort ${run.id}`, start a new run with --var restart=true." : ""}"
    }
  }

  rescue {
    task "certificate_switch" "put_back" {
      when   = !var.outage
      wanted = var.wanted
      files  = var.files
      back   = true
    }

    task "certificate_handshakes" "after_failure" {
      when = task.load_certificates.status == "failed"
    }

    # After its restart, the member is down, or has a copy of the new files.
    task "systemd_unit" "load_old_files" {
      when = task.load_certificates.status != "failed" ? false : task.after_failure.stale || anytrue([
        for u in var.member.member.peer_urls : contains(task.after_failure.unreached, u)
      ])
      state          = "restarted"
      keep_release   = true
      allow_downtime = var.allow_downtime
      timeout        = var.health_timeout
    }
  }
}
