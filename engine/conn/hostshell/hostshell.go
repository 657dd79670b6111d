// Package hostshell has the shell functions that the SSH connection and the scripts of task types share. They need
// only a POSIX shell and coreutils. The package must not know connections or task types.
package hostshell

import _ "embed" // for the scripts

// Sync defines the function sync PATH…, which writes these files or directories to disk and fails if that fails.
// It hides the command of that name, which in uutils waits for all disks and reports no error.
const Sync = `sync() { for synced do dd if=/dev/null conv=fsync,notrunc status=none 1<"$synced" || return; done; }` + "\n"

// Attributes defines the functions that carry an ACL, an SELinux label and other extended attributes to another file.
//
//go:embed attributes.sh
var Attributes string

// Owner defines the functions that run a program as the user who could otherwise redirect it.
//
//go:embed owner.sh
var Owner string
