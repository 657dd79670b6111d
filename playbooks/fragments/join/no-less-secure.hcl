task "assert" "no_less_secure" {
  condition     = local.less_secure == ""
  error_message = local.less_secure
}
