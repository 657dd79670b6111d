package operation

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// loadHooks checks the hooks of the inventory. Skipped ones are not read, so that a mistake in them
// cannot stop a run in an emergency.
func (b *Binding) loadHooks(src *Source) (err error) {
	b.Invocation.SkipHooks = src.skipsHooks && (len(b.Bound.Hooks) > 0 || src.Past != nil && len(src.Past.LeftHooks) > 0)
	if src.skipsHooks || src.Rehearsed || src.leavesCluster {
		return nil
	}
	read := b.site.Sent
	if src.asBegun {
		read = func(path string) ([]byte, error) {
			if text, err := src.Past.Source(path); err == nil {
				return text, nil
			}
			return site.ReadFile(path) // the run has no usable copy of the inventory
		}
	}
	b.hooks, err = b.site.LoadHooks(b.Bound, read, b.Sources)
	return err
}

// addHooks gives the program the hooks, and lists them with what else the site changes. A playbook that
// leaves the cluster alone has none.
func (b *Binding) addHooks(inv *inventory.Inventory) error {
	p := b.Program
	if p.Inventory = b.hooks.DigestWith(p.Inventory); !runs.ChangesCluster(p) {
		return nil
	}
	values := hcl.Values{Cluster: b.values.Cluster, Dir: b.Invocation.Dir}
	for name, value := range b.site.Env { // in a fleet's job, Environ has only the values of the playbook
		values.Env = append(values.Env, name+"="+value)
	}
	hooks, ds := b.hooks.Bind(inv, values, b.Identity, p.Name)
	p.Hooks = hooks
	shareAccessWithHooks(p)
	for _, h := range inv.Hooks {
		c := engine.SiteChange{Kind: "hook", What: fmt.Sprintf("%q %q", h.Kind, h.Header.Name), File: h.File.Name, Line: h.Header.Range.Start.Line}
		if b.Invocation.SkipHooks {
			c.Kind, c.What = "skipped", "hook "+c.What
		}
		if b.Invocation.SkipHooks || b.hooks != nil {
			p.Changes = append(p.Changes, c)
		}
	}
	return exit.CheckFindings(ds, b.Sources)
}

func (b *Binding) scrubHookValues() {
	for _, h := range b.Program.Hooks {
		for _, in := range h.Inputs {
			if in.Sensitive {
				b.Scrub.AddInput(in)
			}
		}
	}
}

// CopyHooks returns the text of the hooks that a run of the playbook needs on another machine.
func (b *Binding) CopyHooks() ([]byte, error) {
	if len(b.Program.Hooks) == 0 {
		return nil, nil
	}
	text := b.Bound.HookText()
	hasVariables := slices.ContainsFunc(b.Bound.Hooks, func(h *syntax.Hook) bool { return len(h.Variables) > len(h.Given) })
	if hasVariables || len(b.hooks.Sources()) > 0 || bytes.Contains(text, []byte("path.playbook")) {
		return nil, exit.Refusef("%s can change the cluster, so it needs the hooks of %s. These use variables or other files, which are not copied. "+
			"Run it from a timer of your own on this machine", b.Program.Name, b.Bound.File)
	}
	return text, nil
}
