// Package retention removes what runs leave behind: their records and the logs of fleet runs in the state
// folder, and snapshots and old data on hosts. It removes only what a journal names, and nothing of a run
// that is open. It must not know inventories or the terminal.
//
// Begin reading with Expire, which every run calls, and with Purge, which a person starts.
package retention

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Run is as much of a run's record as it takes to decide what may be removed.
type Run struct {
	ID, Playbook, Cluster string
	Inventory             string    // absolute
	Mirrored              bool      // a worker has run it, with copies of its files
	Ended                 time.Time // of its last record
	Left                  []*Leftover

	dir, fleet string
	state      runs.RunState
	isOver     bool // nothing can be resumed
	// leftStopped says that it has left a unit stopped. The mask of a removed member names the run, and
	// counts as that of an open run if there is no record.
	leftStopped bool
	inputs      []string // of an open run: the values of its variables that are texts
}

// readRun reads a run. types says which results name what a task has left.
func readRun(state, id string, types []*engine.Type) (*Run, error) {
	r, err := runs.OpenRun(state, id)
	if err != nil {
		return nil, err
	}
	run := &Run{
		ID: id, Playbook: r.Playbook.Name, Cluster: r.Cluster, Inventory: r.Invocation.Inventory, Mirrored: r.Mirrored,
		dir: r.Dir, fleet: r.Fleet, state: r.State, Ended: r.Ended,
		isOver: (r.State == runs.RunOK || r.State == runs.RunAborted) && len(r.LeftHooks) == 0,
	}
	if !filepath.IsAbs(run.Inventory) {
		run.Inventory = filepath.Join(r.Invocation.Dir, run.Inventory)
	}
	if r.State == runs.RunNotBegun { // or it is just beginning, so its age counts
		info, err := os.Lstat(r.Dir)
		if err != nil {
			return nil, err
		}
		run.isOver, run.Ended = time.Since(info.ModTime()) > time.Hour, info.ModTime()
	}
	for _, in := range r.Inputs {
		if v, _ := in.Value.Unmark(); !run.isOver && v.Type() == cty.String && !v.IsNull() {
			run.inputs = append(run.inputs, v.AsString())
		}
	}
	stopped := map[string]bool{} // by host
	for _, t := range r.History {
		if active := report.StringAttr(t.Results, "active_state"); active != "" && t.Effect != engine.Read {
			stopped[t.Host] = active != "active" && active != "activating"
		}
		mayHaveLeft := t.Changed || t.State != ""
		if i := slices.IndexFunc(types, func(typ *engine.Type) bool { return typ.Name == t.Type }); i >= 0 && mayHaveLeft && t.Host != "" {
			run.addLeftovers(t, types[i])
		}
	}
	run.leftStopped = slices.Contains(slices.Collect(maps.Values(stopped)), true)
	return run, nil
}

// addLeftovers adds what a task has left. A path without the run's ID in its name may not be ours.
func (r *Run) addLeftovers(t runs.RecordedTask, typ *engine.Type) {
	for _, result := range typ.Aside {
		l := &Leftover{Host: t.Host, Path: findAside(t, typ, result), IsSnapshot: typ.Independent}
		isOurs := path.IsAbs(l.Path) && path.Clean(l.Path) == l.Path && strings.Contains(path.Base(l.Path), r.ID)
		isLocalSnapshot := l.IsSnapshot && l.Host == localhost
		isListed := slices.ContainsFunc(r.Left, func(o *Leftover) bool { return o.Host == l.Host && o.Path == l.Path })
		if !isOurs || isLocalSnapshot || isListed {
			continue
		}
		if t.Results.Type().HasAttribute("size") {
			if size, _ := t.Results.GetAttr("size").Unmark(); size.Type() == cty.Number && !size.IsNull() {
				l.size, _ = size.AsBigFloat().Int64()
			}
		}
		r.Left = append(r.Left, l)
	}
}

// findAside returns the path in a result of a task. An attempt that has failed has no results, but may have copied
// data first. Its recorded state then has the path under the name of the result.
func findAside(t runs.RecordedTask, typ *engine.Type, result string) string {
	if t.Changed {
		return report.StringAttr(t.Results, result)
	}
	var state map[string]any
	if typ.Independent || json.Unmarshal([]byte(t.State), &state) != nil {
		return ""
	}
	aside, _ := state[result].(string) // anything else is not a path
	return aside
}

// localhost is the machine that etcdplay runs on. A snapshot is there because somebody wants to keep it.
const localhost = "localhost"

// mayGo reports whether nothing depends on the record any more.
func (r *Run) mayGo() bool {
	return r.isOver && !r.leftStopped && !slices.ContainsFunc(r.Left, func(l *Leftover) bool { return l.Fate != Gone })
}

// removeFolder removes the folder of a run or of a fleet run. Its journal is last, so that the rest is still
// known after an interruption.
func removeFolder(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.Name() != "journal" {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
