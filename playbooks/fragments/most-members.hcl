# Uses local.size, the number of members afterwards.
variable "most_members" {
  default     = 7
  description = "The largest allowed number of members. Each additional member slows down every write."
}

task "assert" "not_too_many" {
  condition     = local.size <= var.most_members
  error_message = "The cluster would have ${local.size} members, but most_members is ${var.most_members}."
}
