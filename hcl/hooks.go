package hcl

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Hooks are the checked hooks of an inventory. A nil *Hooks has none.
type Hooks struct {
	list   []loadedHook
	loader *loader
}

type loadedHook struct {
	*Playbook
	block *syntax.Hook
}

// LoadHooks checks the tasks in the hooks of an inventory, and reads the playbooks and templates that they
// use. With errors, the result only has its sources.
func LoadHooks(inv *inventory.Inventory, o Options) (*Hooks, engine.Diagnostics) {
	if len(inv.Hooks) == 0 {
		return nil, nil
	}
	hooks := &Hooks{loader: newLoader(o)}
	var found engine.Diagnostics
	for _, h := range inv.Hooks {
		p, more := hooks.loader.checkPlaybook(h.Playbook, []string{h.File.Name}, nil)
		// The locals are there for the whole inventory.
		found = append(found, slices.DeleteFunc(more, func(d engine.Diagnostic) bool {
			return d.Code == string(diag.UnusedDeclaration) && d.In == "locals"
		})...)
		found = append(found, p.checkHostsAndGroups(inv, map[*Playbook]bool{})...)
		hooks.list = append(hooks.list, loadedHook{p, h})
	}
	return hooks, append(found, hooks.loader.calleeFindings...)
}

// Sources returns the files that the hooks need besides the inventory, by their paths.
func (hs *Hooks) Sources() map[string][]byte {
	if hs == nil {
		return nil
	}
	return maps.Clone(hs.loader.sources)
}

// DigestWith returns the digest of an inventory together with those files.
func (hs *Hooks) DigestWith(inventory string) string {
	if len(hs.Sources()) == 0 {
		return inventory
	}
	var digests []string // without paths, which depend on the working folder
	for _, h := range hs.list {
		for _, t := range h.Tasks {
			if callee := h.callees[t.Task]; callee != nil {
				digests = append(digests, callee.digest)
			}
		}
	}
	templates := hs.loader.templates.Digests()
	for _, path := range slices.Sorted(maps.Keys(templates)) {
		digests = append(digests, templates[path])
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(fmt.Append(nil, inventory, digests)))
}

// FindSecret is Playbook.FindSecret for all hooks.
func (hs *Hooks) FindSecret() string {
	if hs == nil {
		return ""
	}
	for _, h := range hs.list {
		if where := h.FindSecret(); where != "" {
			return where
		}
	}
	return ""
}

// Bind returns the hooks for a run of the playbook with this name. Their variables are taken from v.Env. A
// value that is missing or wrong is an error of Hook.Bind, so that it only stops a run that needs the hook.
func (hs *Hooks) Bind(inv *inventory.Inventory, v Values, id engine.Identity, playbook string) ([]*engine.Hook, engine.Diagnostics) {
	if hs == nil {
		return nil, nil
	}
	b, found := newBinder(inv, v.Cluster)
	if found.HasErrors() {
		return nil, found
	}
	b.names["run"], b.dir = runValue(id), v.Dir
	var bound []*engine.Hook
	for _, h := range hs.list {
		bound = append(bound, b.bindHook(h, v.Env, playbook))
	}
	return bound, nil
}

func (b binder) bindHook(h loadedHook, env []string, playbook string) *engine.Hook {
	inputs, found := b.assignHookValues(h, env)
	return &engine.Hook{
		Name: h.Header.Name, Kind: h.block.Kind, Range: *diag.Range(h.Header.Range), Inputs: inputs, Warnings: h.planWarnings,
		Bind: func(host string, status cty.Value) (*engine.Program, engine.Diagnostics) {
			if found.HasErrors() {
				return nil, found
			}
			given := engine.Input{Name: "status", Value: status}
			if h.block.Kind == engine.MemberHook {
				i := slices.IndexFunc(b.hosts, func(spec engine.HostSpec) bool { return spec.Name == host })
				if i < 0 {
					return nil, engine.Diagnostics{diag.Bare(diag.UnknownHost, "Unknown host", "The inventory %s has no host %q.", b.inv.File, host)}
				}
				given = engine.Input{Name: "member", Value: eval.HostValue(b.hosts[i])}
			}
			return b.bindPlaybook(h.Playbook, b.names, append(slices.Clip(inputs), given, engine.Input{Name: "playbook", Value: cty.StringVal(playbook)}))
		},
	}
}

// assignHookValues returns the values of the variables that a hook declares.
func (b binder) assignHookValues(h loadedHook, env []string) ([]engine.Input, engine.Diagnostics) {
	a := b.newAssigner(h.Playbook)
	a.partial = true
	isGiven := func(name string) bool {
		return slices.ContainsFunc(h.block.Given, func(v *syntax.Variable) bool { return v.Name == name })
	}
	inputs, found := a.assignAll(Values{Env: slices.DeleteFunc(slices.Clone(env), func(e string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(e, EnvPrefix), "=")
		return isGiven(name) // it is meant for the playbook
	})})
	for _, v := range h.Playbook.Playbook.Variables {
		if _, isSet := a.given[v.Name]; !isSet && v.Default == cty.NilVal && !isGiven(v.Name) {
			found = append(found, diag.New(diag.MissingValue, "Missing value", v.Range, v.Place,
				"var.%s of hook %q has no value. Set %s%[1]s in the environment. In an emergency, --skip-hooks runs without hooks.", v.Name, h.Header.Name, EnvPrefix))
		}
	}
	return inputs, found
}
