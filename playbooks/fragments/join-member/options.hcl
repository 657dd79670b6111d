# What the playbooks that call join-member pass to it.
include "endpoints" {}

variable "token" {
  type        = string
  default     = null
  description = "The cluster's token, if it differs from the inventory's."
}

variable "quarantine_port" {
  type        = number
  default     = null
  description = "Listen for clients on this port, which no client uses. The calling playbook restores the normal port at the end (see restore-v3)."
}

variable "linked_log" {
  type        = string
  default     = null
  description = "Where the symbolic link to the host's WAL points; empty if there is no link. A calling playbook that has read this before its changes passes it, so that the plan can show the new settings. Default: it is read from the host."
}

variable "like" {
  type        = list(string)
  default     = null
  description = "Names of the hosts whose settings a new host can get. Default: the inventory's members."
}

# For extensions.
locals {
  # In quarantine, the member uses another port at the same address.
  quarantine = {
    client_urls        = [url_with_port(var.new.member.client_urls[0], coalesce(var.quarantine_port, 0))]
    listen_client_urls = [url_with_port(var.new.member.listen_client_urls[0], coalesce(var.quarantine_port, 0))]
  }
}

locals {
  linked_log = var.linked_log != null ? var.linked_log : task.settings.log_linked ? task.settings.wal_dir : ""

  member = var.quarantine_port == null ? var.new.member : merge(var.new.member, local.quarantine)
  further_settings = merge(
    var.quarantine_port == null ? {} : { "listen-client-urls" = local.quarantine.listen_client_urls[0] },
    local.linked_log == "" ? {} : { "wal-dir" = local.linked_log },
  )
}
