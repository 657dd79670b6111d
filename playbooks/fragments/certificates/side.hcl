variable "side" {
  default     = "both"
  description = "Work only on the certificates for clients, or for peers, if the two sides have different CAs."

  validation {
    condition     = contains(["both", "clients", "peers"], var.side)
    error_message = "side must be both, clients or peers."
  }
}
