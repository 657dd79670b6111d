playbook "work" {
  language    = 1
  description = "Write a file, and fail until the host has /etc/ready."
}

variable "pin" {
  type        = string
  sensitive   = true
  default     = "no-secret"
  description = "Goes into the file, and into the output of the command."
}

phase "work" {
  task "file" "pin" {
    on      = cluster.members[0]
    path    = "/etc/pin"
    content = "${var.pin}\n"
  }

  task "exec" "login" {
    on    = cluster.members[0]
    shell = "echo login with $(cat etc/pin) >&2; test -e etc/ready"
  }
}

output "pin" {
  value     = var.pin
  sensitive = true
}
