package evaluate

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// A sandbox is no container: its hosts share the programs, the files and the network of this machine.
// So a rehearsal leaves out every task that could reach beyond it. The task is planned, recorded and
// shown as usual, with a stand-in for its type.

// Containment says whether a run has to stay within its sandbox.
type Containment struct {
	Rehearsal bool
	Scenario  bool   // see runs.Env
	StateDir  string // may be changed too
}

// WhyLeftOut returns what a task does that a rehearsal must not do, such as "runs a command". It is ""
// for a task that runs, and outside of rehearsals and scenarios.
func (c Containment) WhyLeftOut(p *engine.Program, t *engine.Type, host string, args cty.Value) string {
	if !c.Rehearsal && !c.Scenario || t.Role != engine.Plain {
		return ""
	}
	args, _ = args.UnmarkDeep()
	reach := t.ReachOf(args)
	switch {
	case reach.Replaced, reach.Asked && !c.Scenario:
		return ""
	case reach.Does != "":
		return reach.Does
	}
	folders := sandboxFolders(p)
	if len(folders) == 0 { // the real hosts, against which a rehearsal only plans
		return ""
	}
	for _, text := range TextsOfKind(t, args, engine.URL) {
		if u, err := url.Parse(text); err == nil && !isAddressOf(p, u.Hostname()) {
			return "contacts " + u.Hostname()
		}
	}
	if host != "" && host != Localhost || t.EffectOf(args) == engine.Read {
		return ""
	}
	if t.Where == engine.OnHost {
		if reach.Paths = append(reach.Paths, TextsOfKind(t, args, engine.AbsPath)...); len(reach.Paths) == 0 {
			return "changes this machine"
		}
	}
	for _, path := range reach.Paths {
		if !slices.ContainsFunc(append(folders, c.StateDir), func(dir string) bool { return isIn(dir, path) }) {
			return "changes this machine"
		}
	}
	return ""
}

// LeaveOut returns the task as a rehearsal has it if it is left out. It has no results to check.
func LeaveOut(t *engine.Task) *engine.Task {
	c := *t
	c.Type, c.Retry = t.Type.StandIn(), nil
	c.Post = slices.DeleteFunc(slices.Clone(t.Post), func(c engine.Condition) bool { return !c.Staged })
	return &c
}

func sandboxFolders(p *engine.Program) (folders []string) {
	for _, h := range p.Hosts {
		if h.Connection.Kind == "sandbox" && !slices.Contains(folders, h.Connection.Dir) {
			folders = append(folders, h.Connection.Dir)
		}
	}
	return folders
}

func isIn(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return dir != "" && err == nil && filepath.IsLocal(rel)
}

// isAddressOf reports whether a name or an address is that of a host of the sandbox.
func isAddressOf(p *engine.Program, name string) bool {
	return slices.ContainsFunc(p.Hosts, func(h engine.HostSpec) bool {
		m := h.Member
		return h.Connection.Kind == "sandbox" && (h.Address == name ||
			slices.ContainsFunc(slices.Concat(m.PeerURLs, m.ClientURLs, m.ListenPeerURLs, m.ListenClientURLs), func(text string) bool {
				u, err := url.Parse(text)
				return err == nil && strings.EqualFold(u.Hostname(), name)
			}))
	})
}

// TextsOfKind returns the known texts in the arguments of a kind.
func TextsOfKind(t *engine.Type, args cty.Value, kind engine.Kind) (texts []string) {
	for _, a := range t.Args {
		if a.Kind != kind {
			continue
		}
		for _, v := range cty.DeepValues(args.GetAttr(a.Name)) {
			if v.Type() == cty.String && v.IsKnown() && !v.IsNull() {
				texts = append(texts, v.AsString())
			}
		}
	}
	return texts
}
