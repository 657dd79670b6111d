variable "member" {
  type        = host
  description = "The host of the member."
}
