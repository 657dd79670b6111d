task "etcd_settings" "settings" {
  moves_log = true
  joins     = true
}
