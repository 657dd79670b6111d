package recovery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The tests of this file follow every automatic step from every combination of the states below, in any order. Where
// none is left, a person does what the state asks for, and the program goes on. Their rules use no reasoning of the
// choice.

// served is the revision of a cluster that serves.
const served = 50

type condition struct {
	name string
	set  func(m *Machine)
}

func listConditions() []condition {
	at := func(process Process, data Data, revision int64) func(*Machine) {
		return func(m *Machine) {
			m.Process, m.Data = process, data
			m.Copy.Readable, m.Copy.Revision, m.Copy.Applied = revision > 0, revision, uint64(2*revision)
		}
	}
	with := func(base func(*Machine), more func(*Machine)) func(*Machine) {
		return func(m *Machine) { base(m); more(m) }
	}
	stopped, damaged, serves := at(Stopped, Own, served), at(Stopped, Useless, 0), at(Serving, Own, 0)
	return []condition{
		{"serves", serves},
		{"lacks writes", with(at(Serving, Useless, 0), func(m *Machine) { m.Member.Lacks = 5 })},
		{"lacks writes, and moved", with(at(Serving, Useless, 0), func(m *Machine) { m.Member.Lacks, m.Address = 5, Moved })},
		{"serves, and is unsafe", at(Serving, Unsafe, 0)},
		{"a learner", with(serves, func(m *Machine) { m.Member.Learner = true })},
		{"an unlisted learner", with(serves, func(m *Machine) { m.Member.Learner, m.Role = true, Unlisted })},
		{"stopped", stopped},
		{"not read", at(Stopped, NotRead, 0)},
		{"behind", at(Stopped, Behind, 10)},
		{"ahead", at(Stopped, Own, 70)},
		{"ahead at the same index", with(at(Stopped, Own, 70), func(m *Machine) { m.Copy.Applied = 2 * served })},
		{"diverged", with(at(Stopped, Own, 40), func(m *Machine) { m.Diverged = true })},
		{"runs on diverged data", with(at(Silent, Own, 70), func(m *Machine) { m.Diverged, m.LocksOwnWrites, m.Copy.Readable = true, true, false })},
		{"silent", at(Silent, Own, served)},
		{"waits behind", at(Waiting, Behind, 10)},
		{"has a leader, and a cut log", with(at(Waiting, Useless, served), func(m *Machine) { m.Member.Leader = "a" })},
		{"apart", with(at(Waiting, Own, served), func(m *Machine) { m.Disconnected = true })},
		{"moved", with(stopped, func(m *Machine) { m.Address = Moved })},
		{"damaged", damaged},
		{"log damaged", at(Stopped, Useless, served)},
		{"log damaged, and ahead", at(Stopped, Useless, 70)},
		{"damaged, and moved", with(damaged, func(m *Machine) { m.Address = Moved })},
		{"damaged, and doubted", with(damaged, func(m *Machine) { m.NeedsInspection = true })},
		{"damaged, and blocked", with(damaged, func(m *Machine) { m.Host = Blocked })},
		{"blocked, and ahead", with(at(Stopped, Own, 70), func(m *Machine) { m.Host = Blocked })},
		{"held", with(stopped, func(m *Machine) { m.Host = Held })},
		{"off", func(m *Machine) { m.Host = Unread }},
		{"never started", with(at(Stopped, Own, 0), func(m *Machine) { m.NeverServed, m.Member.Name = true, "" })},
		{"never started, on other data", with(damaged, func(m *Machine) { m.NeverServed, m.Member.Name = true, "" })},
		{"no member", with(at(Stopped, Useless, 10), func(m *Machine) { m.Role = Missing })},
		{"a second cluster", with(at(Silent, Useless, 40), func(m *Machine) { m.Role, m.Diverged = Missing, true })},
	}
}

// newState returns false for a combination that no cluster can be in.
func newState(conditions []condition, backup int64, version string) (s State, ok bool) {
	s.Cluster = world.Cluster{Known: true, ID: "c1", Leader: "a"}
	for i, c := range conditions {
		name := string(rune('a' + i))
		m := &Machine{Host: Usable, Member: world.Member{ID: name, Name: name, Host: name}, Copy: world.Remains{Host: name}}
		if c.set(m); m.Process == Serving {
			m.Member.Health, m.Member.Version, m.Member.Revision, m.Member.Applied = world.Healthy, version, served-m.Member.Lacks, 2*served
		}
		s.Machines = append(s.Machines, m)
	}
	if backup > 0 {
		s.Machines = append(s.Machines, &Machine{Role: Backup, Host: Absent, Copy: world.Remains{Readable: true, Revision: backup}})
	}
	c := s.listCluster()
	if b := c.Budget(); b.Healthy == 0 {
		return s, b.Voters > 0 && !s.has(func(m *Machine) bool { return m.Process == Serving || m.Diverged })
	}
	return s, !c.Budget().LacksQuorum() && len(c.Complete()) > 0
}

// explorer has what it has found wrong, by rule.
type explorer struct {
	seen   map[string]bool // true while the state is on the path
	broken map[string][]string
	name   string
}

func describe(s State) string {
	key := []byte(s.Cluster.Leader)
	for _, m := range s.Machines {
		key = append(key, byte(m.Role), byte(m.Host), byte(m.Process), byte(m.Data), byte(m.Address), byte(m.Copy.Revision), byte(m.Copy.Applied), byte(m.Member.Revision), byte(m.Member.Applied))
		for _, is := range []bool{m.NeverServed, m.Disconnected, m.Diverged, m.NeedsInspection, m.Member.Learner, m.Member.Name == "", m.Member.Leader == ""} {
			key = strconv.AppendBool(key, is)
		}
		key = append(key, m.Member.Version...)
		if m.Evidence.Host != "" {
			key = fmt.Append(key, m.Evidence)
		}
	}
	return string(key)
}

func (e *explorer) forbid(what string, happens bool, path []string) {
	if happens {
		e.broken[what] = append(e.broken[what], e.name+": "+strings.Join(path, ", "))
	}
}

func (e *explorer) explore(s State, path []string) {
	key := describe(s)
	if onPath, seen := e.seen[key]; seen {
		e.forbid("a circle", onPath, path)
		return
	}
	e.seen[key] = true
	defer func() { e.seen[key] = false }()
	all := listSteps(s)
	e.forbid("a person is advised to replace the member with the newest data", slices.ContainsFunc(all, func(step Step) bool {
		return step.Action == Replace && step.On[0].Copy.Revision > findRevision(s)
	}), path)
	steps := lists.Filter(all, Step.IsAutomatic)
	for _, step := range steps {
		further := append(slices.Clip(path), fmt.Sprintf("%s on %s", step.Action, step.On[0].Member.Host))
		next := s.apply(step)
		e.checkStep(s, step, next, further)
		e.checkPlaybook(s, step, further)
		e.explore(next, further)
	}
	if len(steps) > 0 || isHealthy(s) {
		return
	}
	next, ok := askPerson(s, all)
	if e.forbid("neither a step nor a task for a person", !ok, path); ok {
		e.explore(next, append(slices.Clip(path), "a person"))
	}
}

func isHealthy(s State) bool {
	return !s.has(func(m *Machine) bool {
		isWell := m.Role == Listed && m.Process == Serving && m.Data == Own && !m.Member.Learner && m.Address == Same
		return !isWell && m.Role != Backup && m.Role != Retired || m.Copy.Revision > findRevision(s)
	})
}

func findRevision(s State) int64 {
	return slices.Max(lists.Map(s.Machines, func(m *Machine) int64 { return m.Member.Revision }))
}

// findNewest returns the highest revision that anything has.
func findNewest(s State) int64 {
	return max(findRevision(s), slices.Max(lists.Map(s.Machines, func(m *Machine) int64 { return m.Copy.Revision })))
}

func (e *explorer) checkStep(s State, step Step, next State, path []string) {
	on, serves := step.On[0], s.hasQuorum()
	e.forbid("the quorum is lost", serves && !next.hasQuorum(), path)
	e.forbid("the only copy of writes is given up unconfirmed", findNewest(next) < findNewest(s) && !step.Action.MakesCluster(), path)
	e.forbid("a loss is counted too low", step.Loss.IsCounted && findNewest(s)-findNewest(next) > step.Loss.Revisions(), path)
	if step.Action == Start && !serves {
		behind := lists.Filter(s.Machines, func(m *Machine) bool {
			return m.isVoter() && m.Data == Behind && (m.Process == Waiting || slices.Contains(step.On, m))
		})
		quorum := s.listCluster().Budget().Quorum
		e.forbid("a quorum that is behind is started", len(behind) >= quorum && slices.ContainsFunc(step.On, func(m *Machine) bool { return m.Data == Behind }), path)
	}
	if step.Action < Retire {
		movesToBeReplaced := step.Action == Readdress && on.Member.Lacks > 0
		e.forbid("a start on useless data", step.Action != Resume && step.Action != MoveLeader && !movesToBeReplaced && on.Data == Useless, path)
		return
	}
	e.forbid("a new member copies an unsafe leader", (step.Action == Join || step.Action == Replace) &&
		s.has(func(m *Machine) bool { return m.Data == Unsafe && m.Member.ID == s.Cluster.Leader }), path)
	for _, m := range s.Machines {
		e.forbid("one of two clusters is chosen", m.Role == Missing && m.Diverged, path)
		if m.Role == Backup || m != on && !step.Action.MakesCluster() {
			continue
		}
		e.forbid("a host is given up that needs a person", m.Host != Usable || m.NeedsInspection || m.Diverged, path)
		e.forbid("data is given up without proof", !step.Action.MakesCluster() && m.Data != Useless && !m.NeverServed && !(m.Member.Learner && m.Process == Serving), path)
	}
	if step.Action.MakesCluster() && !serves {
		whole := lists.Filter(s.Machines, func(m *Machine) bool { return m.isVoter() && m.Data != Useless && m.Data != Behind })
		e.forbid("a new cluster where a start would do", len(whole) >= s.listCluster().Budget().Quorum, path)
		e.forbid("a new cluster is not made of the newest data", on.Copy.Revision < findNewest(s), path)
	}
	e.forbid("a new cluster although this one is well", step.Action.MakesCluster() && serves && findNewest(s) == findRevision(s) &&
		!s.has(func(m *Machine) bool { return m.Data == Unsafe }) && s.count((*Machine).isVoter) > 2, path)
}

// askPerson mends one thing that only a person can mend, or chooses between histories. With no data at all, the person
// finds a snapshot.
func askPerson(s State, steps []Step) (next State, ok bool) {
	next = State{Cluster: s.Cluster, Machines: lists.Map(s.Machines, func(m *Machine) *Machine { return new(*m) })}
	for _, m := range next.Machines {
		switch {
		case m.Host == Unread:
			m.Host, m.Process, m.Data, m.Copy.Readable, m.Copy.Revision = Usable, Stopped, Own, true, 40
		case m.Host == Blocked:
			m.Host = Usable
		case m.NeedsInspection || m.Disconnected:
			m.NeedsInspection, m.Disconnected = false, false
		case m.Diverged && slices.ContainsFunc(steps, func(s Step) bool { return s.Doubt == OtherHistory }):
			m.Diverged, m.Data = false, Useless
		default:
			continue
		}
		return next, true
	}
	if next.elect(); describe(next) != describe(s) { // time passes
		return next, true
	}
	if followRefusal(&next, steps) {
		return next, true
	}
	next.Machines = append(next.Machines, &Machine{Role: Backup, Host: Absent, Copy: world.Remains{Readable: true, Revision: 5}})
	return next, !s.hasQuorum() && !s.has(func(m *Machine) bool { return m.Copy.Readable })
}

// TestEveryState has all combinations for one and three members, and some for five. The order of machines does not
// count, but for the first, which leads.
func TestEveryState(t *testing.T) { exploreAll(t, listConditions()) }

func exploreAll(t *testing.T, all []condition) {
	e, states := &explorer{seen: map[string]bool{}, broken: map[string][]string{}}, 0
	var combine func(chosen []condition, from, size, stride int)
	combinations := 0
	combine = func(chosen []condition, from, size, stride int) {
		if len(chosen) < size {
			for i := from; i < len(all); i++ {
				combine(append(slices.Clip(chosen), all[i]), i*min(1, len(chosen)), size, stride)
			}
			return
		}
		serving := slices.ContainsFunc(chosen, func(c condition) bool { return c.name == "serves" })
		if combinations++; combinations%stride != 0 && !(serving && combinations%(stride/20+1) == 0) {
			return
		}
		for _, backup := range []int64{0, 30, 60} {
			for _, version := range []string{"3.4.40", "3.7.3"} {
				if s, ok := newState(chosen, backup, version); ok && (s.hasQuorum() || version == "3.7.3") {
					e.name = fmt.Sprintf("%q, backup at %d, etcd %s", lists.Map(chosen, func(c condition) string { return c.name }), backup, version)
					states++
					e.explore(s, nil)
				}
			}
		}
	}
	combine(nil, 0, 1, 1)
	combine(nil, 0, 3, 1)
	combine(nil, 0, 5, 599)
	t.Logf("%d states to begin with, and %d on their paths", states, len(e.seen))
	for what, cases := range e.broken {
		t.Errorf("%s in %d cases, such as %s", what, len(cases), strings.Join(cases[:min(len(cases), 3)], "\n\t"))
	}
}
