variable "health_timeout" {
  default     = "3m"
  description = "How long a member may take to catch up, and the cluster to be healthy. The default counts only the time without progress; a value that you set limits the total."
}
