variable "health_timeout" {
  default     = "1m"
  description = "How long the members may take to serve after the change."
}
