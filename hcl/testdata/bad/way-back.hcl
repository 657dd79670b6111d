playbook "x" {
  language = 1
}

phase "change" {
  task "playbook" "early" {
    source   = "called/grow.hcl"
    way_back = "go back"
    with     = { new = localhost }
  }

  rescue {
    task "playbook" "first" {
      source   = "called/grow.hcl"
      way_back = "go back"
      with     = { new = localhost }
    }

    task "playbook" "second" {
      source   = "called/grow.hcl"
      way_back = "go back"
      with     = { new = localhost }
    }
  }
}
