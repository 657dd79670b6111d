variable "source" {
  type        = string
  default     = null
  description = "Where to get etcd: the URL, or the path on this machine, of a binary or a release archive, such as /srv/etcd/{version}/etcd; {arch} is the architecture, such as amd64. Default: in a downgrade the old binary, if the hosts still have it; else the package manager of the hosts if etcd is from a package; else the source in the inventory's install block if that contains {version}; else the archives of the etcd project. Containers get their image as before."
}

variable "sha256" {
  type        = string
  default     = null
  description = "The SHA-256 of the source, or the path or URL of a file SHA256SUMS; {version} and {arch} are possible too. Default: SHA256SUMS beside the source."
}
