package site

import (
	"errors"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Scenario returns the sandbox of the scenario that has started this process; "" if none has.
func (s *Site) Scenario() scenario.Sandbox { return scenario.Sandbox(s.Env[scenario.Variable]) }

// UseStandIns has all task types follow the rules of the scenario, if there is one. scrub removes
// secrets from the calls that are recorded.
func (s *Site) UseStandIns(scrub func(string) string) {
	if box, types := s.Scenario(), s.types; box != "" {
		s.types = sync.OnceValue(func() []*engine.Type { return box.Wrap(types(), scrub) })
	}
}

// IsOfScenario reports whether an inventory is that of the scenario's own sandbox. That has the mark of a
// rehearsal only for processes that do not know of the scenario.
func (s *Site) IsOfScenario(inv *inventory.Inventory) bool {
	box := string(s.Scenario())
	return box != "" && hasHost(inv, func(h engine.HostSpec) bool { return h.Connection.Dir == box })
}

// ErrScenario is in the error of FindInventory for an inventory that a scenario may not use.
var ErrScenario = errors.New("not the inventory of a sandbox")

// refuseRealHosts returns an error if a scenario uses an inventory that is not that of a sandbox.
func (s *Site) refuseRealHosts(path, cluster string) error {
	if s.Scenario() == "" {
		return nil
	}
	inv, _, err := ReadInventory(path, cluster, map[string][]byte{})
	if err == nil && hasHost(inv, func(h engine.HostSpec) bool { return h.Connection.Kind != "sandbox" }) {
		return exit.Usagef("Name the inventory and the cluster for the whole test: "+advice.Command("test", "--inventory", "FILE", "--cluster", "NAME"),
			"A scenario works only on its sandbox, but %s has real hosts.", path)
	}
	return err
}

func hasHost(inv *inventory.Inventory, fits func(engine.HostSpec) bool) bool {
	return slices.ContainsFunc(listAllHosts(inv), fits)
}

// listAllHosts is for questions about connections. Any cluster sees all hosts, with the same connections.
func listAllHosts(inv *inventory.Inventory) []engine.HostSpec {
	if len(inv.Clusters) == 0 {
		return nil
	}
	return inv.Hosts(inv.Clusters[0])
}
