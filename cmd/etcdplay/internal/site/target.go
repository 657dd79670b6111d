package site

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Target selects a cluster, and the values for a playbook.
type Target struct {
	Inventory string
	Cluster   string
	Vars      []string // NAME=VALUE
	VarsFiles []string
}

// FindInventory returns the path of the inventory to use with the playbook, which may be "". The file
// of a cluster also sets the cluster of t. Advised commands then concern the same inventory and cluster.
func (s *Site) FindInventory(t *Target, playbook string) (string, error) {
	path := cmp.Or(t.Inventory, s.Env["ETCDPLAY_INVENTORY"], searchInventory(playbook))
	if path == "" {
		return "", exit.Usagef("Pass one with --inventory FILE or in ETCDPLAY_INVENTORY. To write one, run etcdplay init ssh://USER@HOST > inventory.hcl. "+
			"To practice, etcdplay sandbox up creates a cluster with its inventory.",
			"No inventory found: there is no inventory.hcl beside the playbook or in this directory.")
	}
	named := path
	if t.Inventory == "" && path == cmp.Or(s.Env["ETCDPLAY_INVENTORY"], searchInventory("")) {
		named = "" // a command with a shipped playbook finds it too
	}
	s.View.Select(advice.Select(named, t.Cluster))
	path = ResolveInventory(path)
	own := clusterOfFile(path)
	if own != "" && t.Cluster != "" && t.Cluster != own {
		main, _ := inventory.MainOf(path)
		return "", exit.Usagef("For all clusters: --inventory "+main, "%s is the file of cluster %s, not of %s.", path, own, t.Cluster)
	}
	t.Cluster = cmp.Or(own, t.Cluster)
	if err := s.refuseRealHosts(path, t.Cluster); err != nil {
		return "", engine.Tag(err, ErrScenario)
	}
	return path, nil
}

// SelectionOf returns the flags that choose the cluster of a run or a saved plan, in any shell and folder.
func SelectionOf(inv runs.Invocation) advice.Selection {
	if inv.Inventory != "" && !filepath.IsAbs(inv.Inventory) {
		inv.Inventory = filepath.Join(inv.Dir, inv.Inventory)
	}
	return advice.Select(inv.Inventory, inv.Cluster)
}

// The names by which an inventory is found.
const inventoryFile, inventoryFolder = "inventory.hcl", "inventory.d"

// FindSite returns the nearest folder with an inventory: dir, which is absolute, or one above it. It is ""
// if there is none.
func FindSite(dir string) string {
	for ; ; dir = filepath.Dir(dir) {
		for _, name := range []string{inventoryFile, inventoryFolder} {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				return dir
			}
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// searchInventory returns the inventory beside the playbook or in this folder; "" if there is none.
func searchInventory(playbook string) string {
	beside := filepath.Dir(playbook)
	for _, path := range []string{filepath.Join(beside, inventoryFile), inventoryFile, filepath.Join(beside, inventoryFolder), inventoryFolder} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// ErrSandboxes is in the error of ChooseInventory if several sandboxes are up.
var ErrSandboxes = errors.New("several sandboxes are up")

// ChooseInventory is FindInventory for a person who practices: without any inventory it takes that of
// the one sandbox that is up, and says so. Who names a cluster may mean a real one, and gets no sandbox.
func (s *Site) ChooseInventory(t *Target, playbook string) (string, error) {
	path, err := s.FindInventory(t, playbook)
	if err == nil || errors.Is(err, ErrScenario) || t.Cluster != "" || !s.TakesSandbox {
		return path, err
	}
	all, _ := sandbox.Find() // if they cannot be listed, none is taken
	all = slices.DeleteFunc(all, func(box *sandbox.Sandbox) bool {
		// The hosts of a reproduced run have the names of real ones.
		return hasRehearsalMark(box.Dir) || !box.Running(context.Background())
	})
	switch {
	case len(all) == 0:
		return "", err
	case len(all) > 1:
		var hint strings.Builder
		hint.WriteString("Name one:")
		for _, box := range all {
			hint.WriteString("\n  export ETCDPLAY_INVENTORY=" + box.Inventory())
		}
		return "", engine.Tag(exit.Usagef(hint.String(), "No inventory found, and %d sandboxes are up.", len(all)), ErrSandboxes)
	}
	s.View.Notice("sandbox", "", "Using sandbox "+all[0].Name()+" on this machine, since there is no inventory.")
	return all[0].Inventory(), nil
}

// ReadCluster returns the inventory at path, and the cluster of that name in it; "" means the only one.
func ReadCluster(path, name string) (*inventory.Inventory, engine.Cluster, error) {
	inv, _, err := ReadInventory(path, name, map[string][]byte{})
	if err != nil {
		return nil, engine.Cluster{}, err
	}
	cluster, err := inv.Choose(name)
	if err != nil {
		return nil, cluster, engine.Tag(err, runs.ErrInput)
	}
	return inv, cluster, nil
}

// ExpandVarsFiles puts the name of the cluster in the place of {cluster}.
func ExpandVarsFiles(paths []string, cluster string) []string {
	return lists.Map(paths, func(path string) string { return strings.ReplaceAll(path, "{cluster}", cluster) })
}
