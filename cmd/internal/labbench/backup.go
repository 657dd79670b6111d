package main

import (
	"fmt"
	"strings"
)

// backup is the section on backups.
func (d *document) backup(b *strings.Builder) {
	of := func(unit string) float64 { return d.Go.of("Backup", unit) }
	fmt.Fprintf(b, `The database of 1 GiB of three members in a sandbox, to a genuine S3 server (versitygw) on the
same machine. `+"`backup`"+` also checks every page, runs an etcd on the snapshot, compresses and
encrypts it. They take turns.

| | |
|---|--:|
| etcdplay run backup | %.1f s |
| · of it: running an etcd on the snapshot | %.1f s |
| etcdctl snapshot save, then rclone | %.1f s |
| etcdplay's memory at its highest | %.0f MB |

`, of("s-etcdplay"), of("s-of-it-trial"), of("s-etcdctl+rclone"), of("MiB-peak")*1.048576)
}
