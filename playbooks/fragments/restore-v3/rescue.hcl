rescue {
  # As long as no data was changed, the old cluster may continue.
  task "systemd_unit" "release" {
    when  = length(task.swap) == 0
    state = "unmasked"
  }

  # A member with damaged data was only being restarted by systemd, and would fail again.
  task "systemd_unit" "go_on" {
    when = (
      length(task.swap) == 0
      && contains(task.before.running, target.name)
      && (task.data[target.name].locked || task.data[target.name].problem == "")
    )
    state = "started"
    wait  = false
  }

  # This also covers the later phases.
  task "playbook" "go_back" {
    when     = local.may_go_back
    source   = "undo-restore.hcl"
    way_back = "return to the old cluster"
    with = {
      run       = run.id
      lost      = var.lost
      endpoints = local.endpoints
      unless_serving = (
        anytrue([for name in local.start_tasks : strcontains(error.task, name)])
        ? []
        : flatten(local.hosts[*].member.client_urls)
      )
    }
  }
}
