# For copies of earlier releases. The current scale.hcl has these blocks itself.
variable "allow_two" {
  default     = false
  description = "Allow a cluster of two members, which stops if either of them fails."
}

include "scale/survey" {}
