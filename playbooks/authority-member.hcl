playbook "authority-member" {
  language    = 1
  version     = "1.0.0"
  description = "Change the CAs that one member trusts, restart it, and verify by TLS handshakes that it has read them. rotate-ca calls this playbook for each member."
}

include "member" {}

variable "files" {
  type        = list(string)
  description = "The member's files of trusted CA certificates."
}

variable "ca_file" {
  type        = string
  description = "The new CA certificate, on this machine."
}

variable "only" {
  default     = false
  description = "Remove all other CAs."
}

variable "restart" {
  default     = true
  description = "Restart the member. With false, only the files change."
}

include "restart/options" {}

task "certificate_authority" "authorities" {
  for_each = var.files
  on       = var.member
  path     = each.value
  from     = var.ca_file
  only     = var.only
}

task "playbook" "load_authorities" {
  when   = var.restart
  source = "restart-member.hcl"
  with   = { member = var.member, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
}

task "certificate_handshakes" "authorities_proved" {
  on   = var.member
  when = var.restart

  retry { until = self.ok && !self.stale_trust && length(self.unreached) == 0 }

  postcondition {
    condition = self.ok && !self.stale_trust && length(self.unreached) == 0
    error_message = format("%s was restarted, but %s.", var.member.name, join("; ", concat(
      self.problems,
      [for u in self.unreached : "${u} does not answer"],
      self.stale_trust ? ["the CAs that it uses differ from those in ${join(" and ", var.files)}"] : [],
    )))
  }
}
