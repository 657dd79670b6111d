playbook "disable-auth" {
  language    = 1
  version     = "1.0.0"
  description = "Turn authentication off, without a restart. Users, roles and the inventory stay as they are, so check warns while the inventory has an auth block."
}

headline {
  text          = "turn authentication off; every client may read and write all keys"
  way_back      = "`etcdplay run enable-auth`"
  nothing_to_do = "authentication is off already"
}

phase "disable" {
  description = "Turn authentication off."

  task "etcd_auth" "off" { enabled = false }
}
