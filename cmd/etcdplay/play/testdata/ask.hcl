playbook "ask" {
  language    = 1
  description = "Ask, and then write a file."
}

task "file" "first" {
  on      = cluster.members[0]
  path    = "/etc/first"
  content = "first\n"
}

task "confirm" "sure" {
  message = "Write the second file?"
}

task "file" "second" {
  on      = cluster.members[0]
  path    = "/etc/second"
  content = "second\n"
}
