package fleetcmd

import (
	"crypto/sha256"
	"fmt"
	"slices"

	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// digestValues returns a digest of what decides the changes of a run besides the playbook: the variables
// that are not sensitive and, if it may change the cluster, the settings of the members and the hooks.
// Addresses and logins are not in it, so they may be corrected. hooks may be nil.
func digestValues(p *engine.Program, inv *inventory.Inventory, hooks *hcl.Hooks, changes bool) string {
	sum := sha256.New()
	for _, in := range p.Inputs {
		if !in.Sensitive {
			plain, _ := in.Value.UnmarkDeep()
			text, _ := ctyjson.SimpleJSONValue{Value: plain}.MarshalJSON() // only an unknown value has no such form
			fmt.Fprintf(sum, "%s %s\n", in.Name, text)
		}
	}
	if changes {
		for _, h := range inv.Hosts(p.Cluster) {
			if len(h.Settings) > 0 && slices.Contains(p.Cluster.Members, h.Name) {
				fmt.Fprintf(sum, "%s %q\n", h.Name, h.Settings) // in the order of the keys
			}
		}
		if hooks != nil {
			fmt.Fprintf(sum, "%s%s", inv.HookText(), hooks.DigestWith(""))
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8])
}

// refuseOtherValues returns an error if a cluster would get other values than it had when the canary ran.
// Before any cluster is done, the canary still tries them. A cluster of --anew is meant to get others.
func refuseOtherValues(f *fleet.Fleet, d fleet.Decision) error {
	var changed []string
	for _, c := range f.Clusters {
		if now := d.Values[c.Name]; c.Values != "" && now != "" && now != c.Values && !slices.Contains(d.Anew, c.Name) {
			changed = append(changed, c.Name)
		}
	}
	anyDone := slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return c.State == fleet.OK || c.Serving > 0 })
	if len(changed) == 0 || !anyDone || d.Accepts.Changes || d.Closes {
		return nil
	}
	return exit.Refusef("the values, settings or hooks of %s have changed since the fleet run was started, and no canary has tested the change. "+
		"Put the files back, start a new fleet run, or continue with --accept-changes", fleet.ListNames(changed))
}
