variable "lost_members" {
  type        = list(string)
  default     = []
  description = "Names or IDs of members that the inventory omits, and that are permanently lost. The plan says when this is needed."
}
