package site

import (
	"maps"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// LoadHooks checks the hooks of an inventory whose files are in sources, and adds those that the hooks need.
// read may be nil for the disk.
func (s *Site) LoadHooks(inv *inventory.Inventory, read Reader, sources map[string][]byte) (*hcl.Hooks, error) {
	hooks, ds := hcl.LoadHooks(inv, hcl.Options{Types: s.Types(), ToolVersion: Version(), ReadFile: read, Shipped: s.shipped})
	maps.Copy(sources, hooks.Sources())
	if err := exit.CheckFindings(ds, sources); err != nil {
		return nil, err
	}
	s.View.Findings(ds, sources)
	return hooks, nil
}
