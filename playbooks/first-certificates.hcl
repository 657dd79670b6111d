playbook "first-certificates" {
  language    = 1
  version     = "1.0.0"
  description = "Install on hosts the certificates that their members are going to use, and the CAs that the members trust. Existing certificates from the same CA are kept if they pass the checks. Without a source in the variables, the inventory's certificates block is used. enable-tls and bootstrap call this playbook."
}

headline { text = "install the certificates of ${join(", ", var.hosts[*].name)}" }

variable "hosts" {
  type        = list(host)
  description = "The hosts, each with the URLs and the server_tls that its member is going to have. A side (clients or peers) without a certificate file is skipped."

  needs_elements = true
}

include "certificates/first-options" {}

locals { certified = var.hosts }

phase "install" {
  description = "Create or upload the certificates of all hosts, then install them."
  on_each     = var.hosts

  include "certificates/first-checks" {}
  include "certificates/first-install" {}
}
