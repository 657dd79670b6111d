inventory { language = 1 }

connection "none" {}

cluster "demo" {
  members   = ["demo-etcd-1"]
  endpoints = ["@URL@"]
}

host "demo-etcd-1" { address = "127.0.0.1" }

backup "nightly" { directory = "/srv/nightly" }
