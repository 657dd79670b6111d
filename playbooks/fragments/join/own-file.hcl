# For a site that writes the whole file on each host: override content of one of these.
task "systemd_dropin" "config" {
  when    = cluster.layout != "debian"
  name    = cluster.dropin
  state   = "present"
  content = null
}

task "file" "variables" {
  when    = cluster.layout == "debian"
  path    = cluster.env_file
  content = null
}
