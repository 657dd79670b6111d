variable "to" {
  type        = string
  description = "The version, such as 3.7.3. With 3.7, the newest known version of that series."
}

variable "via" {
  type        = list(string)
  default     = []
  description = "Intermediate versions to use, such as 3.6.12, if the newest patch versions are not available."
}
