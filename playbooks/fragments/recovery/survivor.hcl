# Whose data a recovery keeps.
variable "survivor" {
  type        = host
  default     = null
  description = "The host whose data to keep. Default: the intact data with the most recent WAL."
}

variable "even_if_behind" {
  default     = false
  description = "Keep the data of the given survivor even if another member has newer data."
}
