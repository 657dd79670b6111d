package main

import (
	"fmt"
	"strings"
)

// upkeep is the section on what clients notice of the playbooks for healthy clusters.
func (d *document) upkeep(b *strings.Builder) {
	b.WriteString(`Three members in a sandbox, four for remove-member, with genuine etcd. Clients write to
all of them meanwhile, 30 times a second, and try once more if a member does not accept a
write. None failed twice. An election would take at least the election timeout, 1 s.

| | time | longest time without an accepted write |
|---|--:|--:|
`)
	for _, playbook := range []string{"move-leader", "defrag", "rolling-restart", "configure", "remove-member"} {
		name := "Upkeep/" + playbook
		fmt.Fprintf(b, "| %s | %.1f s | %.0f ms |\n", playbook, d.Go.of(name, "ns/op")/1e9, d.Go.of(name, "gap-ms"))
	}
	fmt.Fprintf(b, `
Full databases of 2 GiB, all of it history: a write is accepted again %.0f s after the begin
of `+"`free-space`"+`, and after %.0f s by hand with the same commands of etcdctl: compact, defrag,
alarm disarm. Most of the time is etcd's compaction, which takes between 25 s and 35 s here.

`, d.Go.of("FreeSpace/etcdplay", "s-to-first-write"), d.Go.of("FreeSpace/etcdctl", "s-to-first-write"))
}
