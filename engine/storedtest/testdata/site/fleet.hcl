inventory { language = 1 }

connection "none" {}

cluster "one" {
  members   = ["db1"]
  endpoints = ["http://127.0.0.1:1"]
}

cluster "two" {
  members   = ["db2"]
  endpoints = ["http://127.0.0.2:1"]
}

host "db1" { address = "127.0.0.1" }
host "db2" { address = "127.0.0.2" }
