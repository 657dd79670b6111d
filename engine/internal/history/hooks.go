package history

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A pair is one use of a hook: its before tasks, and later its after tasks. The journal has the pair before
// its first task begins, and closes it after the last has ended. So every reader of the journal knows what
// is left to do, wherever a process has died. A pair belongs to no phase: a member may be stopped by one
// playbook and started by another, and a phase that begins again does not forget it.

// HookLine is the state of a pair.
type HookLine struct {
	T     string    `json:"t"`    // "hook"
	Pair  string    `json:"pair"` // its address, `hook.lb["a"]`, which those of its tasks begin with
	Hook  string    `json:"hook"`
	Host  string    `json:"host,omitempty"` // of the member; "" for a hook of the run
	Task  string    `json:"task"`           // for which it was begun
	Owes  bool      `json:"owes,omitempty"` // the hook has after tasks
	State PairState `json:"state"`
	Why   string    `json:"why,omitempty"` // it was dropped
	At    time.Time `json:"at"`
}

// PairState is how far a pair has come.
type PairState string

const (
	PairBegun   PairState = "begun"   // before tasks may have run
	PairReady   PairState = "ready"   // all before tasks are done
	PairEnding  PairState = "ending"  // after tasks may have run
	PairEnded   PairState = "ended"   // all after tasks are done
	PairDropped PairState = "dropped" // closed without them
)

// Use returns the hook and the host of the pair.
func (l HookLine) Use() LeftHook { return LeftHook{l.Hook, l.Host} }

// IsOpen reports whether the pair has yet to end.
func (l HookLine) IsOpen() bool { return l.State != PairEnded && l.State != PairDropped }

// HookPairs has the last line of each pair of a run, in the order in which they began.
type HookPairs []HookLine

// Add replaces the line of the same pair, if there is one.
func (ps *HookPairs) Add(l HookLine) {
	if i := slices.IndexFunc(*ps, func(p HookLine) bool { return p.Pair == l.Pair }); i >= 0 {
		(*ps)[i] = l
	} else {
		*ps = append(*ps, l)
	}
}

// ListOpen returns the open pairs in the order in which they have to end.
func (ps HookPairs) ListOpen() []HookLine {
	open := slices.DeleteFunc(slices.Clone(ps), func(l HookLine) bool { return !l.IsOpen() })
	slices.Reverse(open)
	return open
}

// FindOrNew returns the open pair of a hook for a host, or else a new one, which has no state.
func (ps HookPairs) FindOrNew(hook, host, task string) HookLine {
	n := 1
	for _, l := range ps {
		if l.Hook != hook || l.Host != host {
			continue
		}
		if n++; l.IsOpen() {
			return l
		}
	}
	l := HookLine{T: "hook", Pair: "hook." + hook, Hook: hook, Host: host, Task: task}
	if host != "" {
		l.Pair += fmt.Sprintf("[%q]", host)
	}
	if n > 1 {
		l.Pair += fmt.Sprintf("[%d]", n)
	}
	return l
}

// addPair reads a line of the journal. Nobody continues the tasks of a closed pair.
func (f *State) addPair(l HookLine) {
	f.Pairs.Add(l)
	if !l.IsOpen() {
		maps.DeleteFunc(f.Open, func(address string, _ IntentLine) bool { return strings.HasPrefix(address, l.Pair+"/") })
	}
}

// FindHook returns the hook of a pair; nil if the inventory no longer has it.
func FindHook(p *engine.Program, l HookLine) *engine.Hook {
	for _, h := range p.Hooks {
		if h.Name == l.Hook && (h.Kind == engine.RunHook) == (l.Host == "") {
			return h
		}
	}
	return nil
}

// LeftHook is a hook whose after tasks a run has not finished.
type LeftHook struct {
	Hook string `json:"hook"`
	Host string `json:"host,omitempty"` // of the member; "" for a hook of the run
}

func (h LeftHook) String() string {
	if h.Host == "" {
		return fmt.Sprintf("hook %q", h.Hook)
	}
	return fmt.Sprintf("hook %q for %s", h.Hook, h.Host)
}

// ListLeft returns the hooks whose after tasks have still to run.
func (ps HookPairs) ListLeft() (left []LeftHook) {
	for _, l := range ps {
		if l.IsOpen() && l.Owes {
			left = append(left, l.Use())
		}
	}
	return left
}

// LeftHooks is the after tasks that one run has left.
type LeftHooks struct {
	RunID  string
	Hooks  []LeftHook
	Closed bool // the run was successful or aborted
	// NeedsAbort says that the run is open and was taken over, so only its abort runs the hooks.
	NeedsAbort bool
}

// Describe says in a sentence what is left.
func (l LeftHooks) Describe() string {
	names := lists.Map(l.Hooks, LeftHook.String)
	return fmt.Sprintf("Run %s has not finished the after tasks of %s.", l.RunID, prose.List(names))
}

// Advise says how to get them run.
func (l LeftHooks) Advise() string {
	if l.NeedsAbort {
		return "The run was taken over. " + advice.Inline("abort", l.RunID) + " runs those tasks for each member that serves by then, and undoes nothing."
	}
	return AdviseOnHooks(l.RunID, l.Closed)
}

// FindLeftHooks returns a warning for each run of ListLeftHooks.
func FindLeftHooks(stateDir, cluster string) (warnings engine.Diagnostics) {
	for _, l := range ListLeftHooks(stateDir, cluster) {
		warnings = append(warnings, engine.Diagnostic{
			Severity: engine.Warning, Summary: "An earlier run has left hooks unfinished", Detail: l.Describe() + " " + l.Advise(),
		})
	}
	return warnings
}

// ListLeftHooks returns what the newest runs on a cluster have left, unless a later run has used the same
// hook for the same member.
func ListLeftHooks(stateDir, cluster string) (all []LeftHooks) {
	ids, _ := runIDs(stateDir) // without them there is nothing to warn of
	later, searched := map[LeftHook]bool{}, 0
	for _, id := range ids {
		head, _ := readHead(Folder(stateDir, id))
		if head.Apart {
			continue
		}
		if searched++; searched > mostSearched {
			break
		}
		if head.Cluster != cluster || head.Mirrored {
			continue
		}
		r, err := ReadBriefly(stateDir, id)
		if err != nil || r.State == RunGoing {
			continue
		}
		if left := slices.DeleteFunc(r.LeftHooks, func(h LeftHook) bool { return later[h] }); len(left) > 0 {
			isClosed := r.State == RunOK || r.State == RunAborted
			all = append(all, LeftHooks{RunID: id, Hooks: left, Closed: isClosed, NeedsAbort: !isClosed && r.TakenOverBy != nil})
		}
		for _, l := range r.pairs {
			later[l.Use()] = true
		}
	}
	return all
}

// AdviseOnHooks says how to get the after tasks run that a run has left.
func AdviseOnHooks(id string, closed bool) string {
	if closed {
		return fmt.Sprintf("%s runs them for each member that serves by then, and nothing else. If you have done them manually, run %s.",
			advice.Inline("resume", id), advice.Inline("resume", id, "--skip-hooks"))
	}
	return fmt.Sprintf("Both %s and %s run them for each member that serves by then.", advice.Inline("resume", id), advice.Inline("abort", id))
}
