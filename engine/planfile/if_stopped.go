package planfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A run can end at any task without its rescue: its process is killed, or the machine that it
// works from is lost. Whether the last task took effect is not known then. So what is said of a
// task holds for the cluster both before and after it.

// describeStops says what state the cluster is in if a run of the plan ends, and how to go on.
// The first result holds wherever it ends: it is Plan.IfStopped. The others are for p.Entries,
// one each: they are Step.IfStopped. A task without one is like the task before it.
func describeStops(p *runs.Plan) (always string, each []string) {
	each = make([]string, len(p.Entries))
	if !p.ChangesSomething() {
		return "This run changes nothing, so it can safely be interrupted at any step. Start a new run in that case.", each
	}
	left := 0 // changes that are still to come
	for i := range p.Entries {
		if e := &p.Entries[i]; isOutlinedLoop(e) || (e.Halfway != nil && e.Place != engine.InRescue) {
			left++
		}
	}
	changes := left
	now := (&world.World{Cluster: p.Cluster}).HalfwayFrom(&p.Cluster, "", "")
	last := ""
	for i := 0; i < len(p.Entries); {
		rounds := p.Entries[i : i+runs.CountRounds(p.Entries[i:])]
		if o := rounds[0].Outline; o != nil && o.Lowest != nil {
			each[i] = "From this step on, the plan cannot say which members serve. " + advice.Inline("check") + " shows their state."
			break
		}
		if isOutlinedLoop(&rounds[0]) {
			left--
		}
		if e := &rounds[0]; e.Kind != runs.TaskEntry || e.Skipped || e.Place == engine.InRescue {
			i++
			continue
		}
		s := stop{before: now, after: now, cleanup: rounds[len(rounds)-1].Cleanup, entries: p.Entries}
		for _, e := range rounds {
			s.during, s.unjudged = append(s.during, e.During), s.unjudged || e.Unjudged
			if e.Halfway != nil {
				s.after, left = *e.Halfway, left-1
			}
		}
		text := s.describe()
		switch {
		case left == changes:
			text = "Nothing is changed yet."
		case left == 0 && rounds[len(rounds)-1].Halfway == nil:
			text += " Only checks are left."
		}
		if text != last {
			each[i], last = text, text
		}
		now, i = s.after, i+len(rounds)
	}
	id := p.Identity.ID
	return "The run can be interrupted at any step, if its process is killed or its machine fails. " +
		"The cluster then stays as that step left it. " +
		"To continue, run " + advice.Inline("resume", id) + ". It checks whether the step took effect, or asks you if that cannot be checked. " +
		"It does not repeat finished steps. " +
		"To give up, run " + advice.Inline("abort", id) + ". It does the cleanup that is noted at the step, and leaves the rest as it is. " +
		"Until then, do not add, remove, start or stop members by hand. If a step has no note, the note of the step before it applies.", each
}

// stop is what is known of a run that ended at a task.
type stop struct {
	before, after world.Halfway // the task
	during        []*world.Budget
	unjudged      bool // the task is a command on a member's host
	cleanup       []runs.Cleanup
	entries       []runs.Entry // of the plan
}

func (s stop) describe() string {
	texts := []string{s.describeQuorum()}
	texts = append(texts, s.describeMembers()...)
	if text := s.describeCleanup(); text != "" {
		texts = append(texts, text)
	}
	return strings.Join(texts, " ")
}

// describeMembers says of each member what the plan has made of it. Members with the same answer
// share a sentence.
func (s stop) describeMembers() []string {
	before, after := statesOf(s.before), statesOf(s.after)
	var texts []string
	members := map[string][]string{}
	for _, name := range unionOf(before, after) {
		text := strings.Join(before[name].or(after[name], s.isMixed()), ", ")
		if text == "" {
			continue
		}
		members[text], texts = append(members[text], name), lists.AppendNew(texts, text)
	}
	for i, text := range texts {
		texts[i] = prose.List(members[text]) + ": " + text + "."
	}
	return texts
}

// isMixed reports whether members run different releases of etcd.
func (s stop) isMixed() bool {
	versions := lists.Union(slices.Collect(maps.Values(s.before.Versions)), slices.Collect(maps.Values(s.after.Versions)))
	return len(versions) > 1
}

// memberState is what a plan has made of one member. The zero value is a member as it was.
type memberState struct {
	stopped, left, waiting bool
	aside, replaced        bool // its data
	version                string
}

func statesOf(h world.Halfway) map[string]memberState {
	states := map[string]memberState{}
	change := func(names []string, f func(*memberState)) {
		for _, name := range names {
			m := states[name]
			f(&m)
			states[name] = m
		}
	}
	change(h.Stopped, func(m *memberState) { m.stopped = true })
	change(h.Left, func(m *memberState) { m.left = true })
	change(h.Waiting, func(m *memberState) { m.waiting = true })
	change(h.Aside, func(m *memberState) { m.aside = true })
	change(h.Replaced, func(m *memberState) { m.replaced = true })
	for name, v := range h.Versions {
		change([]string{name}, func(m *memberState) { m.version = v })
	}
	return states
}

// or describes a member that is in one of two states. Releases are of interest if they are mixed.
func (m memberState) or(n memberState, mixed bool) (texts []string) {
	either := func(a, b string) {
		switch {
		case a == b || b == "":
			texts = append(texts, a)
		case a == "":
			texts = append(texts, b)
		default:
			texts = append(texts, a+" or "+b)
		}
	}
	either(perhaps(m.stopped, n.stopped, "etcd stopped", "etcd perhaps stopped"), "")
	switch a, b := m.membership(), n.membership(); {
	case a == isMember && b == hasLeft || a == hasLeft && b == isMember:
		texts = append(texts, "perhaps "+hasLeft)
	case a != b || a != isMember:
		either(a, b)
	}
	if mixed {
		either(withName(m.version), withName(n.version))
	}
	either(perhaps(m.aside, n.aside, "old data moved aside", "old data perhaps moved aside"), "")
	either(perhaps(m.replaced, n.replaced, "data replaced", "data perhaps replaced"), "")
	return slices.DeleteFunc(texts, func(t string) bool { return t == "" })
}

func withName(version string) string {
	if version == "" {
		return ""
	}
	return "etcd " + version
}

const (
	isMember  = "a member"
	isLearner = "a learner without a vote"
	hasLeft   = "no longer a member"
)

func (m memberState) membership() string {
	switch {
	case m.waiting:
		return isLearner
	case m.left:
		return hasLeft
	}
	return isMember
}

// perhaps returns the text for something that is so before and after a task, or only once.
func perhaps(before, after bool, always, once string) string {
	switch {
	case before && after:
		return always
	case before || after:
		return once
	}
	return ""
}

// describeQuorum says how many members may fail, at the worst moment of the task.
func (s stop) describeQuorum() string {
	if s.unjudged {
		return "How many members serve is not known: a command runs on a member's host."
	}
	worst, varies := s.before.Budget, false
	for _, b := range append(s.during, &s.after.Budget) {
		if b == nil {
			continue
		}
		varies = varies || b.Known != worst.Known || b.Tolerance() != worst.Tolerance() || b.Quorum != worst.Quorum
		if b.Known && b.Tolerance() < worst.Tolerance() || !b.Known {
			worst = *b
		}
	}
	text := ""
	switch t := worst.Tolerance(); {
	case !worst.Known || worst.Voters == 0:
		return "No member serves."
	case t < 0:
		text = "The cluster has no quorum, so clients cannot use it."
	case t == 0:
		text = fmt.Sprintf("No further member may fail: %d serve, and %d are needed.", worst.Healthy, worst.Quorum)
	case t == 1:
		text = fmt.Sprintf("One more member may fail: %d serve, and %d are needed.", worst.Healthy, worst.Quorum)
	default:
		text = fmt.Sprintf("%d more members may fail: %d serve, and %d are needed.", t, worst.Healthy, worst.Quorum)
	}
	if varies {
		return "At worst, " + strings.ToLower(text[:1]) + text[1:]
	}
	return text
}

// describeCleanup says what an abort does, "" if nothing.
func (s stop) describeCleanup() string {
	var sure, perhaps engine.Actions
	for _, c := range s.cleanup {
		var action engine.Action // zero for a task that changes no member
		at := slices.IndexFunc(s.entries, func(e runs.Entry) bool { return e.Address == c.Address })
		switch {
		case at >= 0 && s.finds(at):
		case c.Starts:
			action = engine.Action{Do: "start etcd on", Whom: c.Host}
		case at >= 0:
			action = s.entries[at].Action
		}
		if c.Perhaps {
			perhaps.Add(action)
		} else {
			sure.Add(action)
		}
	}
	texts := sure.Describe()
	for _, text := range perhaps.Describe() {
		texts = append(texts, "perhaps "+text)
	}
	if len(texts) == 0 {
		return ""
	}
	return "`abort` would " + prose.List(texts) + "."
}

// finds reports whether a task of rescue, which stops members, finds them stopped already.
func (s stop) finds(at int) bool {
	e, before := &s.entries[at], []string(nil)
	if e.Halfway == nil {
		return false
	}
	for i := at - 1; i >= 0 && before == nil; i-- {
		if h := s.entries[i].Halfway; h != nil {
			before = h.Stopped
			break
		}
	}
	stops := slices.DeleteFunc(slices.Clone(e.Halfway.Stopped), func(host string) bool { return slices.Contains(before, host) })
	return len(stops) > 0 && !slices.ContainsFunc(stops, func(host string) bool {
		return !slices.Contains(s.before.Stopped, host) || !slices.Contains(s.after.Stopped, host)
	})
}
