# What is above the header stays.
# Resolved from s 1.0.0 (x/y/s.hcl), which extends b 1.2.0 (b.hcl).
# Keep this file in the directory ".": its paths are relative to that directory.
playbook "s" {
  language         = 1
  required_version = ">= 0.1.0"
  version          = "1.0.0"
}

variable "limit" {
  type    = number
  default = 1
}

variable "bare" {
  type = string
}

variable "line" { type = string }

task "etcd_members" "loose" {}

task "etcd_members" "tight" { timeout = "5m" }

# About the phase.
phase "p" {
  description = "A phase."

  # About one.
  task "exec" "one" {
    on   = localhost
    argv = ["echo", path.playbook, var.bare, var.line] # which is old
  }

  task "stat" "two" {
    on   = localhost
    path = templatefile("t/base.tmpl", { n = task.loose.count })
  }

  task "exec" "text" {
    on    = localhost
    shell = <<-EOT
      echo old
    EOT
    env   = { A = "b" }
  }

  rescue {
    task "etcd_members" "saved" {}
  }

  always {
    # The last one.
    task "etcd_members" "last" {} # really

    # added at x/y/s.hcl line 10
    task "etcd_members" "a" {
    }
  }
}

phase "q" {
  task "etcd_members" "only" {}
}

output "n" {
  value = task.two.exists ? var.limit : task.tight.count
}
