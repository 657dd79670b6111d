variable "health_timeout" {
  default     = "1m"
  description = "How long the members may take to serve after the change. The default counts only the time without progress; a value that you set limits the total."
}
