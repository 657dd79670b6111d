package site

import (
	"context"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Select returns the clusters that the patterns of --select choose, see fleet.Choose; nil chooses all.
//
// With a view, a pattern that matches nothing does not end a command that runs every night. If it leaves
// clusters out, the view gets a warning. Else it is returned as a name, for which OpenCluster fails.
func (w *WholeInventory) Select(patterns []string, view View) ([]string, error) {
	if patterns != nil && len(patterns) == 0 || slices.Contains(patterns, "") { // as from a variable that is not set
		return nil, exit.Usagef("To select all clusters, omit the flag.", "--select has an empty pattern.")
	}
	names := w.ListClusters()
	if len(names) == 0 {
		return nil, exit.Usagef("etcdplay init writes the file of a cluster.", "The inventory %s has no cluster.", w.path)
	}
	type labelled struct {
		labels map[string]string
		known  bool
	}
	read := map[string]labelled{}
	s, err := fleet.Choose(names, patterns, func(name string) (map[string]string, bool) {
		if _, has := read[name]; !has {
			read[name] = labelled{}
			if inv, _, err := w.LoadCluster(name, map[string][]byte{}); err == nil {
				read[name] = labelled{inv.Labels(name), true}
			}
		}
		return read[name].labels, read[name].known
	})
	if err == nil && len(s.Unmatched) > 0 && view == nil {
		err = fleet.ExplainUnmatched(s.Unmatched[0], names)
	}
	if err != nil {
		return nil, exit.Usagef("", "--select: %v.", err)
	}
	for _, pattern := range s.Unmatched {
		if fleet.IsExclusion(pattern) {
			view.Findings(engine.Diagnostics{{Severity: engine.Warning, Summary: "Nothing is excluded", Detail: "--select: " + fleet.ExplainUnmatched(pattern, names).Error() + "."}}, nil)
		} else if !slices.Contains(s.Names, pattern) {
			s.Names = append(s.Names, pattern)
		}
	}
	return s.Names, nil
}

// OpenCluster returns a cluster with its inventory, and adds their files to sources. Several goroutines may call it.
func (w *WholeInventory) OpenCluster(name string, sources map[string][]byte) (*inventory.Inventory, engine.Cluster, error) {
	if !w.has[name] {
		return nil, engine.Cluster{}, exit.Usagef("Put its file back, or change --select.", "The inventory %s has no cluster %q.", w.path, name)
	}
	inv, _, err := w.LoadCluster(name, sources) // the warnings are for commands on this cluster alone
	if err != nil {
		return nil, engine.Cluster{}, err
	}
	c, err := inv.Choose(name)
	if err != nil {
		return nil, c, engine.Tag(err, runs.ErrInput)
	}
	return inv, c, nil
}

// RememberPassphrases has the passphrase of a key asked for only once, also if each of many clusters has
// its own connections.
func (s *Site) RememberPassphrases() {
	ask := s.AskPassphrase
	if ask == nil {
		return
	}
	var mu sync.Mutex
	typed := map[string][]byte{}
	s.AskPassphrase = func(ctx context.Context, file string) ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()
		if _, has := typed[file]; !has {
			passphrase, err := ask(ctx, file)
			if err != nil {
				return nil, err
			}
			typed[file] = passphrase
		}
		return slices.Clone(typed[file]), nil // the caller erases it
	}
}
