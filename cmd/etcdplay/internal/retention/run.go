// Package retention removes what runs leave behind: their records and the logs of fleet runs in the state
// folder, and snapshots and old data on hosts. On hosts it removes only what a run has named with its ID, or has
// staged, and nothing of a run that is open. It must not know inventories or the terminal.
//
// Begin reading with Expire, which every run calls, and with Purge, which a person starts.
package retention

import (
	"bytes"
	"cmp"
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

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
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

	hostsToSearch []string // on which it may have left more than its results name
	mayStage      bool     // it was aborted, and has tasks that stage copies
	isSearched    bool     // Left has all that those hosts have
}

// readRun reads a run. Of a finished one it decodes only the lines that can name what it has left, or a unit's state.
func readRun(state, id string, types []*engine.Type) (*Run, error) {
	if _, err := os.Lstat(runs.Folder(state, id)); errors.Is(err, fs.ErrNotExist) {
		return nil, engine.Tag(err, runs.ErrInput)
	}
	texts := []string{id, `"active_state"`}
	for _, typ := range lists.Filter(types, (*engine.Type).Stages) {
		texts = append(texts, `"type":"`+typ.Name+`"`)
	}
	r, changes, err := runs.ReadHostChanges(state, id, texts)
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
	for _, c := range changes {
		if active := readField[string](c.Results, "active_state"); active != "" {
			stopped[c.Host] = active != "active" && active != "activating"
		}
		if typ := lists.Find(types, func(typ *engine.Type) bool { return typ.Name == c.Type }); typ != nil {
			run.addLeftovers(c, *typ)
			run.noteSearch(c, *typ, r.Apart)
		}
	}
	run.leftStopped = slices.Contains(slices.Collect(maps.Values(stopped)), true)
	return run, nil
}

// readField returns a field of a JSON object; zero if it has none of that type.
func readField[T any](object json.RawMessage, name string) (value T) {
	var fields map[string]json.RawMessage
	if bytes.Contains(object, []byte(name)) && json.Unmarshal(object, &fields) == nil {
		_ = json.Unmarshal(fields[name], &value) // anything else is not what the caller looks for
	}
	return value
}

// addLeftovers adds what a task has left. A path without the run's ID in its name may not be ours.
func (r *Run) addLeftovers(c runs.HostChange, typ *engine.Type) {
	for _, result := range typ.Aside {
		l := &Leftover{Host: c.Host, Path: findAside(c, typ, result), IsSnapshot: typ.Independent, size: readField[int64](c.Results, "size")}
		isOurs := path.IsAbs(l.Path) && path.Clean(l.Path) == l.Path && strings.Contains(path.Base(l.Path), r.ID)
		isLocalSnapshot := l.IsSnapshot && l.Host == localhost
		if !isOurs || isLocalSnapshot {
			continue
		}
		if c.Results == nil {
			l.size = anySize
		}
		if listed := r.findLeft(l.Host, l.Path); listed != nil {
			listed.size = l.size // of the last attempt
		} else {
			r.Left = append(r.Left, l)
		}
	}
}

func (r *Run) findLeft(host, file string) *Leftover {
	if i := slices.IndexFunc(r.Left, func(l *Leftover) bool { return l.Host == host && l.Path == file }); i >= 0 {
		return r.Left[i]
	}
	return nil
}

// findAside returns the path in a result of a task. An attempt that has failed or was killed has no results, but may
// have moved or copied data first. Its state or its arguments then have the path under the name of the result.
func findAside(c runs.HostChange, typ *engine.Type, result string) string {
	switch {
	case c.Changed:
		return readField[string](c.Results, result)
	case c.Results != nil:
		return ""
	case c.HadNoEffect && typ.Independent:
		return ""
	case c.HadNoEffect: // its target may have been there before
		return readField[string](c.State, result)
	}
	return cmp.Or(readField[string](c.State, result), readField[string](c.Args, result))
}

// localhost is the machine that etcdplay runs on. A snapshot is there because somebody wants to keep it.
const localhost = "localhost"

// mayGo reports whether nothing depends on the record any more.
func (r *Run) mayGo() bool {
	isAllKnown := r.isSearched || len(r.hostsToSearch) == 0
	return r.isOver && !r.leftStopped && isAllKnown && !slices.ContainsFunc(r.Left, func(l *Leftover) bool { return l.Fate != Gone })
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
