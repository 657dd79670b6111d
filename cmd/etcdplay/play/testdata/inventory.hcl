inventory {
  language = 1
}

cluster "example" {
  members = ["here"]
}

host "here" {
  address = "127.0.0.1"
  connection "local" {}
}
