variable "method" {
  default     = "static"
  description = "How the members find each other at their first start: \"static\" (addresses from the inventory), \"srv\" (DNS records) or \"discovery\" (a registry kept by another etcd). Later starts do not need it."

  validation {
    condition     = contains(["static", "srv", "discovery"], var.method)
    error_message = "Unknown method ${var.method}. Use static, srv or discovery."
  }

  validation {
    condition = (var.method == "discovery") == (length([
      for given in [var.discovery_endpoints != null, var.discovery_service != null, var.discovery_url != null] :
      given if given
    ]) == 1)
    error_message = "The method discovery requires exactly one of discovery_endpoints, discovery_service and discovery_url. The other methods accept none of them."
  }
}

variable "srv_domain" {
  type        = string
  default     = null
  description = "The domain of the records _etcd-server._tcp (with TLS: _etcd-server-ssl._tcp) that name the members' peer URLs."

  validation {
    condition     = (var.method == "srv") == (var.srv_domain != null)
    error_message = "The method srv requires srv_domain. The other methods do not accept it."
  }
}

variable "srv_name" {
  type        = string
  default     = null
  description = "The suffix of the service name in the records, if one domain has several clusters."
}

variable "discovery_endpoints" {
  type        = list(string)
  default     = null
  description = "Client URLs of the etcd that keeps the registry. It must serve the v3 API for members with etcd 3.6 or later, and run with --enable-v2 for older members."
}

variable "discovery_token" {
  type        = string
  default     = null
  description = "The token to register under at discovery_endpoints. Default: a new one."
}

variable "discovery_service" {
  type        = string
  default     = null
  description = "The URL of a discovery service for etcd up to 3.6, which returns a new token at /new."
}

variable "discovery_url" {
  type        = string
  default     = null
  description = "The URL of a token that a discovery service returned earlier."
}

variable "discovery_ca_file" {
  type        = string
  default     = null
  description = "The CA file that verifies the registry's certificate, for https in discovery_endpoints with the v3 API. A path on every host, as etcd sees it. Default: the CAs that the host trusts, which the v2 API always uses."
}

variable "discovery_cert_file" {
  type        = string
  default     = null
  description = "The client certificate that the members present to the registry, a file on every host. etcdplay itself presents the operator's certificate from the inventory."
}

variable "discovery_key_file" {
  type        = string
  default     = null
  description = "The key of discovery_cert_file, a file on every host. etcdplay does not read it."

  validation {
    condition     = (var.discovery_key_file == null) == (var.discovery_cert_file == null)
    error_message = "discovery_cert_file and discovery_key_file belong together: set both or neither."
  }
}

locals {
  discovery_files = compact([var.discovery_ca_file, var.discovery_cert_file, var.discovery_key_file])
  reaches         = compact(concat(coalesce(var.discovery_endpoints, []), [var.discovery_service, var.discovery_url]))

  # etcd 3.6 supports both the v2 API and the v3 API for discovery, 3.7 only the v3 API.
  discovery_api = var.discovery_endpoints != null && version_matches(local.version, ">= 3.6.0") ? 3 : 2
  found_by      = var.method == "discovery" ? task.registry.flags : local.named
  named = { for flag, value in {
    initial-cluster    = var.method == "static" ? local.initial_cluster : null
    discovery-srv      = var.srv_domain
    discovery-srv-name = var.srv_name
  } : flag => value if value != null }

  # What follows a discovery that failed.
  next_token = var.discovery_token == null && var.discovery_url == null ? "The next attempt creates a new one." : "Start a new run with a new token."
}
