playbook "enable-auth" {
  language    = 1
  version     = "1.0.0"
  description = "Turn authentication on, without a restart. Creates the user root and the users of applications. Clients that do not authenticate are refused from then on, so the connected clients are listed first. Without a password, etcdplay authenticates as the inventory's user, or by the name in its client certificate."
}

headline {
  text          = task.before.enabled ? "set users" : "turn authentication on; clients that do not authenticate are refused"
  way_back      = "`etcdplay run disable-auth`"
  nothing_to_do = "authentication is on already"
}

variable "password_file" {
  type        = string
  default     = null
  description = "The absolute path of a file on this machine with the password for root. The inventory names that file afterwards."

  validation {
    condition     = startswith(coalesce(var.password_file, "/"), "/")
    error_message = "Write the absolute path of the file: --var password_file=$PWD/FILE."
  }
}

variable "password_env" {
  type        = string
  default     = null
  description = "Instead of the file, the name of an environment variable with that password. Timers cannot use it."
}

variable "users" {
  type        = map(string)
  default     = {}
  description = "Additional users, each with the prefix of the keys that it may read and write, such as patroni=/service/. Each gets a role with the same name."

  validation {
    condition     = !contains(keys(var.users), "root")
    error_message = "root already has all permissions. Remove it from users, and set its password with password_file or password_env."
  }
}

variable "passwords" {
  type        = map(string)
  default     = {}
  sensitive   = true
  description = "The passwords of these users. Put them into ETCDPLAY_VAR_passwords or a --vars-file."
}

variable "by_certificate" {
  type        = list(string)
  default     = []
  description = "The users that have no password, and authenticate with a client certificate that has their name."
}

variable "allow_api2" {
  default     = false
  description = "Continue even if members serve the v2 API, which stays open without authentication."
}

locals {
  names_password = var.password_file != null || var.password_env != null
  with_password  = sort(setsubtract(keys(var.users), var.by_certificate))
  without_login  = [for user in local.with_password : user if !can(var.passwords[user])]
  voters         = [for m in task.at_start.members : m if !m.learner]

  # Without "..", "." and double slashes, which dirname removes.
  password_files = [for f in [coalesce(var.password_file, "/"), task.before.password_file] : dirname("${f}/file")]

  uses_named_password = alltrue([
    join(",", task.before.users) == "root",
    var.password_file == null || length(distinct(local.password_files)) == 1,
    var.password_env == null || var.password_env == task.before.password_env,
  ])
}

phase "survey" {
  description = "Check the cluster and the credentials, and list the connected clients."

  task "assert" "one_password" {
    condition     = var.password_file == null || var.password_env == null
    error_message = "Set either password_file or password_env, not both."
  }

  task "assert" "users_log_in" {
    condition     = length(local.without_login) == 0
    error_message = "These users have no password: ${join(", ", local.without_login)}. Set ETCDPLAY_VAR_passwords=USER=PASSWORD, or list those with a client certificate in by_certificate."
  }

  task "assert" "logins_have_users" {
    condition     = length(var.passwords) + length(var.by_certificate) == length(var.users)
    error_message = "Each name in users must be in either passwords or by_certificate, and those two must have no other names. users has ${length(var.users) == 0 ? "none" : join(", ", keys(var.users))}."
  }

  task "etcd_health" "at_start" {}

  task "assert" "voters_serve" {
    locked        = true
    condition     = alltrue(local.voters[*].serves)
    error_message = "The credentials must be verified on each voter, but not all voters are serving: ${join("; ", task.at_start.problems)}. `etcdplay check` says what to do."
  }

  task "etcd_auth" "before" {}

  task "assert" "same_login" {
    condition     = !local.names_password || local.uses_named_password
    error_message = "The inventory has an auth block with another user or password, and etcdplay uses those credentials. Leave out password_file and password_env, or remove that block."
  }

  task "assert" "no_api2" {
    condition     = var.allow_api2 || length(task.before.api2) == 0
    error_message = "These members serve the v2 API, which would stay open to everybody: ${join(", ", task.before.api2)}. If no client uses it, disable it first: `etcdplay run configure --var set=enable-v2=false`. Otherwise add --var allow_api2=true."
  }

  task "etcd_clients" "at_risk" { when = !task.before.enabled }

  task "confirm" "clients_log_in" {
    when    = task.before.enabled ? false : length(task.at_risk.clients) > 0 || !task.at_risk.known
    message = "Clients that do not authenticate will be refused. Connected now: ${join("; ", concat(task.at_risk.clients, task.at_risk.problems))}. Does each client have a user, with its password or certificate?"
    typed   = "clients can log in"
  }
}

phase "users" {
  description = "Create the users of applications."

  task "etcd_role" "roles" {
    for_each = var.users
    name     = each.key
    prefixes = { (each.value) = "readwrite" }
  }

  task "etcd_user" "users" {
    for_each = var.users
    name     = each.key
    password = contains(local.with_password, each.key) ? var.passwords[each.key] : null
    roles    = [each.key]
  }
}

phase "enable" {
  description = "Turn authentication on, and verify the credentials of each user."

  task "etcd_auth" "on" { enabled = true }

  # etcd could not compare the passwords until now.
  task "etcd_user" "passwords" {
    for_each = task.before.enabled ? [] : local.with_password
    name     = each.key
    password = var.passwords[each.key]
  }

  # The inventory gets its credentials only at the end of the run.
  rescue {
    task "etcd_auth" "off_again" {
      when    = !task.before.enabled
      enabled = false
    }
  }
}

output "inventory_auth" {
  value = !local.names_password ? null : {
    username      = "root"
    password_env  = var.password_env
    password_file = var.password_file
  }
  description = "What the auth block of the inventory needs from now on; null if it stays as it is."
}
