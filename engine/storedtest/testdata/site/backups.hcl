
backup "plain" {
  directory = "/srv/site/plain"
}

backup "encrypted" {
  directory      = "/srv/site/encrypted"
  recipients     = ["age19zx3wv8r0zp9mf6gnw953s8ps2kqpxsah4w755tkcuxkc2szkp7sl3sl9w"]
  identity_files = ["/srv/site/backup.key"]
}
