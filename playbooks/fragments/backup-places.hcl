variable "places" {
  type        = list(string)
  default     = null
  description = "The names of the backup blocks in the inventory to use. Default: all."

  needs_elements = true
}

locals {
  names   = [for p in cluster.backups : p.name]
  unknown = setsubtract(coalesce(var.places, []), local.names)
  places  = [for p in cluster.backups : p if var.places == null || contains(coalesce(var.places, []), p.name)]

  # The messages if there is no destination for the backup.
  no_places     = "The inventory does not say where to keep backups. Add a block: backup \"NAME\" { directory = \"/srv/etcd-backups\" }."
  no_such_place = "The inventory has no backup block ${join(", ", local.unknown)}. It has: ${join(", ", local.names)}."
}

task "assert" "has_places" {
  condition     = length(local.places) > 0 && length(local.unknown) == 0
  error_message = length(local.names) == 0 ? local.no_places : local.no_such_place
}
