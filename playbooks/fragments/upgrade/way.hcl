variable "to" {
  type        = string
  description = "The version, such as 3.7.3. With 3.7, the newest known version of that release."
}

variable "via" {
  type        = list(string)
  default     = []
  description = "Versions to use on the way, if the newest ones of the releases in between are not at hand, such as 3.6.12."
}
