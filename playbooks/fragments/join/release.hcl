task "assert" "release_joins" {
  condition     = local.wrong_release == ""
  error_message = "${local.target.name} has ${local.wrong_release}."
}
