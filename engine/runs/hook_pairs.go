package runs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A pair is one use of a hook: its before tasks, and later its after tasks. The journal has the pair before
// its first task begins, and closes it after the last has ended. So every reader of the journal knows what
// is left to do, wherever a process has died. A pair belongs to no phase: a member may be stopped by one
// playbook and started by another, and a phase that begins again does not forget it.

// hookLine is the state of a pair.
type hookLine struct {
	T     string    `json:"t"`    // "hook"
	Pair  string    `json:"pair"` // its address, `hook.lb["a"]`, which those of its tasks begin with
	Hook  string    `json:"hook"`
	Host  string    `json:"host,omitempty"` // of the member; "" for a hook of the run
	Task  string    `json:"task"`           // for which it was begun
	Owes  bool      `json:"owes,omitempty"` // the hook has after tasks
	State pairState `json:"state"`
	Why   string    `json:"why,omitempty"` // it was dropped
	At    time.Time `json:"at"`
}

type pairState string

const (
	pairBegun   pairState = "begun"   // before tasks may have run
	pairReady   pairState = "ready"   // all before tasks are done
	pairEnding  pairState = "ending"  // after tasks may have run
	pairEnded   pairState = "ended"   // all after tasks are done
	pairDropped pairState = "dropped" // closed without them
)

func (l hookLine) isOpen() bool { return l.State != pairEnded && l.State != pairDropped }

// IsHook reports whether an address is that of a hook's task.
func IsHook(address string) bool { return strings.HasPrefix(address, "hook.") }

// hookPairs has the last line of each pair of a run, in the order in which they began.
type hookPairs []hookLine

func (ps *hookPairs) add(l hookLine) {
	if i := slices.IndexFunc(*ps, func(p hookLine) bool { return p.Pair == l.Pair }); i >= 0 {
		(*ps)[i] = l
	} else {
		*ps = append(*ps, l)
	}
}

// listOpen returns the open pairs in the order in which they have to end.
func (ps hookPairs) listOpen() []hookLine {
	open := slices.DeleteFunc(slices.Clone(ps), func(l hookLine) bool { return !l.isOpen() })
	slices.Reverse(open)
	return open
}

// findOrNew returns the open pair of a hook for a host, or else a new one, which has no state.
func (ps hookPairs) findOrNew(hook, host, task string) hookLine {
	n := 1
	for _, l := range ps {
		if l.Hook != hook || l.Host != host {
			continue
		}
		if n++; l.isOpen() {
			return l
		}
	}
	l := hookLine{T: "hook", Pair: "hook." + hook, Hook: hook, Host: host, Task: task}
	if host != "" {
		l.Pair += fmt.Sprintf("[%q]", host)
	}
	if n > 1 {
		l.Pair += fmt.Sprintf("[%d]", n)
	}
	return l
}

// addPair reads a line of the journal. Nobody continues the tasks of a closed pair.
func (f *journalState) addPair(l hookLine) {
	if f.pairs.add(l); !l.isOpen() {
		maps.DeleteFunc(f.open, func(address string, _ intentLine) bool { return strings.HasPrefix(address, l.Pair+"/") })
	}
}

// hostFor returns the host of a hook's pair, for a change that interrupts the member on host. ok is false
// if the hook does not concern that change.
func hostFor(h *engine.Hook, host string) (_ string, ok bool) {
	if h.Kind == engine.RunHook {
		return "", true
	}
	return host, host != ""
}

// orderHooks returns the hooks in the order in which they begin: those of the run surround all others.
func orderHooks(p *engine.Program) []*engine.Hook {
	return slices.SortedStableFunc(slices.Values(p.Hooks), func(a, b *engine.Hook) int { return cmp.Compare(b.Kind, a.Kind) })
}

// findHook returns the hook of a pair; nil if the inventory no longer has it.
func findHook(p *engine.Program, l hookLine) *engine.Hook {
	for _, h := range p.Hooks {
		if h.Name == l.Hook && (h.Kind == engine.RunHook) == (l.Host == "") {
			return h
		}
	}
	return nil
}

// findInterrupted returns the host whose member stops serving by a change with this verdict; "" if none
// does. A learner serves no clients, and neither does a member that is known to be down.
func findInterrupted(p *engine.Program, c *world.Cluster, host string, v world.Verdict) string {
	if !v.Stops {
		return v.Interrupts
	}
	mayServe := func(m world.Member) bool {
		return !m.Learner && (m.Health == world.Healthy || m.Standing == world.Leaderless || m.Silent || m.Refused)
	}
	if m := c.OnHost(host); c.Known && m != nil {
		if mayServe(*m) {
			return host
		}
		return ""
	}
	// A member whose address changes is on no host of the inventory for a while.
	unplaced := slices.ContainsFunc(c.Members, func(m world.Member) bool { return m.Host == "" && mayServe(m) })
	if (!c.Known || unplaced) && slices.Contains(p.Cluster.Members, host) {
		return host
	}
	return ""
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

// listLeft returns the hooks whose after tasks have still to run.
func (ps hookPairs) listLeft() (left []LeftHook) {
	for _, l := range ps {
		if l.isOpen() && l.Owes {
			left = append(left, LeftHook{l.Hook, l.Host})
		}
	}
	return left
}

// LeftHooks is the after tasks that one run has left.
type LeftHooks struct {
	RunID  string
	Hooks  []LeftHook
	Closed bool // the run was successful or aborted
}

// Describe says in a sentence what is left.
func (l LeftHooks) Describe() string {
	var names []string
	for _, h := range l.Hooks {
		names = append(names, h.String())
	}
	return fmt.Sprintf("Run %s has not finished the after tasks of %s.", l.RunID, joinNames(names))
}

// Advise says how to get them run.
func (l LeftHooks) Advise() string { return adviseOnHooks(l.RunID, l.Closed) }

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
	later, looked := map[LeftHook]bool{}, 0
	for _, id := range ids {
		head, _ := readHead(runDir(stateDir, id))
		if head.Apart {
			continue
		}
		if looked++; looked > mostLooked {
			break
		}
		if head.Cluster != cluster || head.Mirrored {
			continue
		}
		r, err := readRunIn(stateDir, id, readLinesOfEnded)
		if err != nil || r.State == RunGoing {
			continue
		}
		if left := slices.DeleteFunc(r.LeftHooks, func(h LeftHook) bool { return later[h] }); len(left) > 0 {
			all = append(all, LeftHooks{id, left, r.State == RunOK || r.State == RunAborted})
		}
		for _, l := range r.pairs {
			later[LeftHook{l.Hook, l.Host}] = true
		}
	}
	return all
}

// adviseOnHooks says how to get the after tasks run that a run has left.
func adviseOnHooks(id string, closed bool) string {
	if closed {
		return fmt.Sprintf("%s runs them for each member that serves by then, and nothing else. If you have done it by hand: %s.",
			advice.Inline("resume", id), advice.Inline("resume", id, "--skip-hooks"))
	}
	return fmt.Sprintf("Both %s and %s run them for each member that serves by then.", advice.Inline("resume", id), advice.Inline("abort", id))
}
