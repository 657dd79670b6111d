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
}
