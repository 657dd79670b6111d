variable "health_timeout" {
  default     = "3m"
  description = "How long a member may take to catch up, and the cluster to be healthy."
}
