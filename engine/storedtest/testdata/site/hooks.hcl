
hook "member" "balancer" {
  before {
    task "exec" "drain" {
      on   = localhost
      argv = ["true", var.member.name]
    }
  }

  after {
    task "exec" "enable" {
      on   = localhost
      argv = ["true", var.member.name]
    }
  }
}

hook "run" "alerts" {
  before {
    task "exec" "silence" {
      on   = localhost
      argv = ["echo", "id7"]
    }
  }

  after {
    task "exec" "unsilence" {
      on   = localhost
      argv = ["true", task.silence.stdout, var.status]
    }
  }
}
