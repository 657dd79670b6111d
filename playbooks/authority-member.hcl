playbook "authority-member" {
  language    = 1
  version     = "1.0.0"
  description = "Change the authorities that one member trusts, restart it, and prove by handshakes that it has read them. rotate-ca calls this playbook for each member."
}

include "member" {}

variable "files" {
  type        = list(string)
  description = "Its files of authorities."
}

variable "ca_file" {
  type        = string
  description = "The new authority, on this machine."
}

variable "only" {
  default     = false
  description = "Remove all other authorities."
}

variable "restart" {
  default     = true
  description = "Restart the member. Without that, only the files change."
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
      self.stale_trust ? ["it runs with other authorities than ${join(" and ", var.files)} has"] : [],
    )))
  }
}
