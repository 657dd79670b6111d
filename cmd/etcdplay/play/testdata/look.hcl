playbook "look" {
  language    = 1
  description = "Say whether a path exists on the first member."
}

variable "path" {
  type        = string
  description = "The path."
}

task "stat" "it" {
  on   = cluster.members[0]
  path = var.path
}

output "exists" {
  value = task.it.exists
}
