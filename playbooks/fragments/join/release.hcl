task "assert" "release_joins" {
  condition     = local.wrong_release == ""
  error_message = "${local.target.name} has ${local.wrong_release}: `etcdplay run match-version --var hosts=${local.target.name}`."
}
