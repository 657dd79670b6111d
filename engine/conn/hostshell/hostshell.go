// Package hostshell has the shell functions that the SSH connection and the scripts of task types share. They need
// only a POSIX shell and coreutils. The package must not know connections or task types.
package hostshell

import _ "embed" // for the scripts

// Sync defines the function sync PATH…, which writes these files or directories to disk and fails if that fails.
// It hides the command of that name, which in uutils waits for all disks and reports no error.
const Sync = `sync() { for synced do dd if=/dev/null conv=fsync,notrunc status=none 1<"$synced" || return; done; }` + "\n"

// PrintRange is the command that prints the file $1 from the offset $2 on. $3 is empty, or count=LENGTH. Both numbers are bytes.
// Without fullblock, the dd of uutils 0.0.30 drops what follows the last newline of each block, and reports success.
const PrintRange = `dd if="$SANDBOX_ROOT$1" bs=256K skip="$2" $3 iflag=fullblock,skip_bytes,count_bytes status=none`

// Attributes defines the functions that carry an ACL, an SELinux label and other extended attributes to another file.
//
//go:embed attributes.sh
var Attributes string

// Owner defines the functions that run a program as the user who could otherwise redirect it.
//
//go:embed owner.sh
var Owner string
