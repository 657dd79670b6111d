inventory {
  language = 1
}

cluster "pg" {
  members = ["pg-1", "pg-2", "pg-3"]
}

host "pg-1" { address = "10.240.1.1" }
host "pg-2" { address = "10.240.1.2" }
host "pg-3" { address = "10.240.1.3" }

backup "local" { directory = "/var/backups/etcd" }

locals {
  # The REST API of one node of each Patroni cluster that uses this etcd.
  patroni = {
    shop    = "http://shop-1.example:8008"
    billing = "http://billing-1.example:8008"
  }
}

# Pause Patroni during maintenance, and leave alone a cluster that somebody else has paused.
# Patroni stores the pause in etcd, and answers 502 or 503 while etcd is down. That must not block a repair.
hook "run" "patroni" {
  before {
    task "http" "config" {
      for_each      = local.patroni
      url           = "${each.value}/config"
      read_only     = true
      success_codes = [200, 502, 503]
    }

    task "http" "pause" {
      for_each      = local.patroni
      when          = task.config[each.key].status_code == 200 && !lookup(jsondecode(task.config[each.key].body), "pause", false)
      method        = "PATCH"
      url           = "${each.value}/config"
      body          = jsonencode({ pause = true })
      success_codes = [200, 503]
    }
  }

  after {
    # A request that has failed may have arrived, so it is undone too.
    task "http" "resume" {
      for_each = local.patroni
      when     = task.pause[each.key].status != "skipped" && task.pause[each.key].status_code != 503
      method   = "PATCH"
      url      = "${each.value}/config"
      body     = jsonencode({ pause = null })
    }
  }
}
