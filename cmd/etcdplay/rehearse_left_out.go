package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// rehearsalMark is a file in the sandboxes of rehearse and reproduce. Every run on such a sandbox is a
// rehearsal, whichever process begins or continues it, and also one that is typed by hand.
const rehearsalMark = "rehearsal"

func markRehearsal(s *sandbox.Sandbox) error {
	return os.WriteFile(filepath.Join(s.Dir, rehearsalMark), nil, 0o600)
}

// describeContacts says what a rehearsal has touched besides its sandbox. run may be nil.
func (r *rehearsal) describeContacts(pb *hcl.Playbook, run *runs.Record) string {
	text := "the real hosts were not contacted"
	switch {
	case r.readHosts && (r.fetched || pb.Serves(engine.FetchesBackup)):
		text = "nothing was changed on the real hosts, and the backups were only read"
	case r.readHosts:
		text = "nothing was changed on the real hosts"
	case r.fetched:
		text = "the backups were read, and nothing else was contacted"
	}
	if ranOutside(run) || (run == nil || r.readHosts) && asksToRun(pb) {
		return "apart from the tasks with in_rehearsal, " + text + "."
	}
	return text + "."
}

// asksToRun reports whether a playbook may have a task with in_rehearsal. One that reads also runs in a plan.
func asksToRun(pb *hcl.Playbook) bool {
	for _, src := range pb.Sources() {
		if bytes.Contains(src, []byte("in_rehearsal")) {
			return true
		}
	}
	return false
}

// ranOutside reports whether a task with in_rehearsal has run.
func ranOutside(run *runs.Record) bool {
	return run != nil && slices.ContainsFunc(run.Outside, func(t runs.OutsideTask) bool { return t.Ran })
}

// isRehearsal reports whether an inventory is that of a sandbox with the mark.
func isRehearsal(inv *inventory.Inventory) bool {
	return slices.ContainsFunc(inv.Clusters, func(c engine.Cluster) bool {
		hosts := inv.Hosts(c)
		i := slices.IndexFunc(hosts, func(h engine.HostSpec) bool { return h.Connection.Kind == "sandbox" })
		if i < 0 {
			return false
		}
		_, err := os.Stat(filepath.Join(hosts[i].Connection.Dir, rehearsalMark))
		return err == nil
	})
}
