package site

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// rehearsalMark is a file in the sandboxes of rehearse and reproduce. Every run on such a sandbox is a
// rehearsal, whichever process begins or continues it, and also one that is typed by hand.
const rehearsalMark = "rehearsal"

// MarkRehearsal gives a sandbox the mark.
func MarkRehearsal(s *sandbox.Sandbox) error {
	return os.WriteFile(filepath.Join(s.Dir, rehearsalMark), nil, 0o600)
}

// IsRehearsal reports whether an inventory is that of a sandbox with the mark.
func IsRehearsal(inv *inventory.Inventory) bool {
	hosts := listAllHosts(inv)
	i := slices.IndexFunc(hosts, func(h engine.HostSpec) bool { return h.Connection.Kind == "sandbox" })
	return i >= 0 && hasRehearsalMark(hosts[i].Connection.Dir)
}

func hasRehearsalMark(sandboxDir string) bool {
	_, err := os.Stat(filepath.Join(sandboxDir, rehearsalMark))
	return err == nil
}
