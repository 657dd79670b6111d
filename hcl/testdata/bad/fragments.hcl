playbook "fragments" {
  language = 1
}

include "missing" {}
include "../outside" {}
include "fragments/checks.hcl" {}
