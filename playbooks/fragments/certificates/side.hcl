variable "side" {
  default     = "both"
  description = "Only the certificates for clients, or for peers, if these have different authorities."

  validation {
    condition     = contains(["both", "clients", "peers"], var.side)
    error_message = "side is both, clients or peers."
  }
}
