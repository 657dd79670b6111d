inventory {
  language = 1
}

cluster "demo" {
  members = ["a"]
}

host "a" {
  address = "10.0.0.1"
}

host "nas" {
  address = "10.0.0.9"
}

backup "none" {
}

backup "both" {
  directory = "/srv/backups"
  s3 {
    bucket = "etcd-backups"
  }
}

backup "both" {
  directory = "again"
}

backup "host-with-s3" {
  host = "nas"
  s3 {
    bucket = "others"
  }
}

backup "unknown-host" {
  host      = "nass"
  directory = "/srv/backups"
}

backup "relative" {
  host      = "nas"
  directory = "backups"
}

backup "home" {
  host      = "nas"
  directory = "~/backups"
}

backup "root" {
  directory = "/"
}

backup "data" {
  host      = "a"
  directory = "/var/lib/etcd/backups"
}

backup "first" {
  host      = "nas"
  directory = "/srv/backups"
}

backup "second" {
  host      = "nas"
  directory = "/srv/backups/"
}

backup "values" {
  directory  = "x"
  max_age    = "1 day"
  keep       = { dayly = 7, weekly = -1 }
  recipients = ["age1short", "ssh-ed25519 AAAA", "AGE-SECRET-KEY-1QQQQ"]
}

backup "empty" {
  directory  = "y"
  max_age    = "-1h"
  keep       = { daily = 1.5 }
  recipients = []
}

backup "secrets" {
  passphrase = "secret"
  s3 {
    bucket            = "s3://etcd-backups/prod"
    prefix            = "a//b"
    endpoint          = "s3.example.net:9000"
    secret_access_key = "secret"
  }
}

backup "credentials" {
  s3 {
    bucket              = "x"
    endpoint            = "https://user:secret@s3.example.net"
    region              = "eu central"
    credentials_file    = "keys"
    credentials_command = ["pass"]
  }
}

backup "command" {
  s3 {
    endpoint            = "https://s3.example.net/bucket"
    credentials_command = []
  }
}

backup "profile" {
  s3 {
    bucket              = "profile"
    profile             = "prod"
    credentials_command = ["pass"]
  }
  s3 {
    bucket = "second"
  }
}

backup "keys" {
  directory        = "/srv/keys"
  kubernetes_files = true
}

backup "encrypted" {
  s3 {
    bucket                 = "encrypted"
    server_side_encryption = "aes256"
    kms_key_id             = "alias/etcd"
  }
}

backup "no-key" {
  directory = "/srv/no-key"
  encrypt   = true
}

backup "plain" {
  directory        = "/srv/plain"
  encrypt          = false
  recipients       = ["age1xtp5jxxa8gx90ug2s3t8k6l58uzysqhrz6vh2qk5frhtgcy4lq4sdwc2ud"]
  kubernetes_files = true
}

backup "identities" {
  directory        = "/srv/identities"
  encrypt          = true
  identity_files   = ["backup.key"]
  kubernetes_files = true
}
