variable "health_timeout" {
  type        = string
  default     = "1m"
  description = "How long the members may take to serve after the change."
}
