inventory {
  language = 1
}

cluster "c" {
  members = ["a"]
}

host "a" {
  address = "10.0.0.1"

  connection "none" {}
}

hook "balancer" {}

hook "member" "empty" {}

hook "run" "twice" {
  url = "https://example.com"

  variable "status" { type = string }

  before {
    task "etcd_members" "same" {}
  }

  before {
    task "etcd_members" "same" {}
  }

  task "etcd_members" "loose" {}
}

hook "member" "twice" {
  after {
    task "etcd_members" "only" {}
  }
}
