package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A resumed run must find the members that it left: if somebody has changed them since,
// the decisions in the journal may be wrong. So the journal has the members at the run's
// beginning, and the members after each task that changed them. These come from the
// task's Advance and are not read from the cluster: a read could contain somebody else's
// change. It would also be too late, because the task's end and its members are one line.

// membersLine is the members of the cluster as a run expects them. Without a
// cluster ID nothing is expected.
type membersLine struct {
	Cluster string       `json:"cluster"`
	Members []memberLine `json:"members"`
	// Replaced: the run has replaced this cluster by another one, whose ID is not known
	// before. So no members are expected until the run's end.
	Replaced bool `json:"replaced,omitempty"`
	// Elsewhere is the new cluster's endpoints, beside the inventory's.
	Elsewhere []string `json:"elsewhere,omitempty"`
}

type memberLine struct {
	ID       string   `json:"id"`
	Name     string   `json:"name,omitempty"`
	PeerURLs []string `json:"peer_urls"`
	Learner  bool     `json:"learner,omitempty"`
}

// clusterLine is the members as they were found: at the run's beginning, and after the
// operator accepted that they had changed.
type clusterLine struct {
	T string `json:"t"` // "cluster"
	membersLine
	At time.Time `json:"at"`
}

// driftError says that the members are not those that the run left. It ends the run at
// once: rescue cannot mend that.
type driftError struct {
	final   bool // the run can never be resumed
	blind   bool // the members could not be read, for a reason that the operator can correct
	summary string
	detail  string
	rows    []string
}

func (e *driftError) Error() string { return e.summary }
func (e *driftError) Unwrap() error { return ErrDrift }

func (e *driftError) diagnostic(s engine.Severity) engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: s, Code: codeMembers, Summary: "The cluster's members have changed", Detail: e.detail, Notes: e.rows,
	}
	if e.blind {
		d.Summary = "Cannot check the members"
		return d
	}
	if s == engine.Error && !e.final {
		d.Detail += "\n\nPut them back, or go on with --accept-drift, or close the run with abort."
	}
	return d
}

// driftFindings returns the finding of a driftError; nil for any other error.
func driftFindings(err error) engine.Diagnostics {
	if e, ok := errors.AsType[*driftError](err); ok {
		return engine.Diagnostics{e.diagnostic(engine.Error)}
	}
	return nil
}

// listedMembers returns the members of c, in the order of their IDs.
func listedMembers(c *world.Cluster) membersLine {
	l := membersLine{Cluster: c.ID, Members: []memberLine{}}
	for _, m := range c.Members {
		name := cmp.Or(m.Name, m.Given)
		l.Members = append(l.Members, memberLine{
			ID: m.ID, Name: name, PeerURLs: slices.Sorted(slices.Values(m.PeerURLs)), Learner: m.Learner,
		})
	}
	slices.SortFunc(l.Members, func(a, b memberLine) int { return strings.Compare(a.ID, b.ID) })
	return l
}

// cluster returns the expected members in the form that a task's Advance changes.
func (l *membersLine) cluster() world.Cluster {
	c := world.Cluster{Known: true, ID: l.Cluster}
	for _, m := range l.Members {
		c.Members = append(c.Members, world.Member{
			ID: m.ID, Name: m.Name, PeerURLs: slices.Clone(m.PeerURLs), Learner: m.Learner,
		})
	}
	return c
}

func (l membersLine) equal(other membersLine) bool {
	return l.Cluster == other.Cluster && l.Replaced == other.Replaced && slices.EqualFunc(l.Members, other.Members, func(a, b memberLine) bool {
		return a.ID == b.ID && a.sameMember(b)
	})
}

// sameMember ignores names: a member has none until it has started.
func (m memberLine) sameMember(other memberLine) bool {
	return slices.Equal(m.PeerURLs, other.PeerURLs) && m.Learner == other.Learner
}

// seenMembers returns the members to expect from now on, if they are certain: without a
// quorum, a member's list may be out of date.
func seenMembers(c *world.Cluster) (membersLine, bool) {
	b := c.Budget()
	if !c.Known || c.ID == "" || b.Voters == 0 || b.Healthy < b.Quorum {
		return membersLine{}, false
	}
	return listedMembers(c), true
}

// expectMembers records the members at the run's beginning, unless they are recorded
// already, or an open task may have changed them.
func (r *runner) expectMembers() error {
	c := &r.world.Cluster
	if r.past.members != nil || r.past.replaced || len(r.past.open) > 0 || r.past.isAnotherCluster(c) {
		return nil
	}
	l, ok := seenMembers(c)
	switch {
	case !ok && (!c.Known || c.ID == "" || r.past.began != ""):
		return nil
	case !ok:
		r.past.began = c.ID
		return r.record(foundLine{T: "found", Cluster: c.ID, At: r.env.now()})
	}
	r.past.setFoundMembers(l)
	r.past.setExpectedMembers(&l)
	return r.record(clusterLine{T: "cluster", membersLine: l, At: r.env.now()})
}

// membersAfter returns the members that are expected after the task; nil if it does not
// change them. From now on the run expects them.
func (r *runner) membersAfter(task string, advance func(*world.World)) *membersLine {
	if advance == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var before membersLine
	w := &world.World{Hosts: map[string]*world.Host{}}
	if r.past.members != nil {
		before = *r.past.members
		w.Cluster = before.cluster()
	}
	advance(w)
	after := membersLine{}
	switch {
	case w.Cluster.Replaced && !r.past.replaced:
		after.Replaced, after.Elsewhere = true, w.Cluster.Elsewhere
	case w.Cluster.Replaced || r.past.members == nil:
		return nil
	case w.Cluster.Known:
		after = listedMembers(&w.Cluster)
	}
	if after.equal(before) {
		return nil
	}
	r.past.noteMembersChange(task, &after)
	return &after
}

// setExpectedMembers makes l the members that the run expects.
func (f *journalState) setExpectedMembers(l *membersLine) {
	switch {
	case l == nil:
	case l.Cluster == "":
		f.members, f.replaced = nil, f.replaced || l.Replaced
		f.elsewhere = append(f.elsewhere, l.Elsewhere...)
	default:
		f.members = l
	}
}

// sameMembers compares the live cluster with the members that the journal expects, once
// in each process, before the process does anything new. Open tasks are settled first:
// their effect is no drift.
func (r *runner) sameMembers(ctx context.Context) error {
	if r.past.n == 0 || r.past.head.Apart {
		return nil // this process began the run, or the run does not depend on the members
	}
	r.compared.Do(func() { r.drift = r.compareMembers(ctx) })
	return r.drift
}

// membersAsLeft calls sameMembers before a task does anything. In a rescue that is
// continued, it first waits for the open tasks there: a removal that took effect late is
// no drift.
func (x *taskRun) membersAsLeft(ctx context.Context) error {
	x.mu.Lock()
	waits := x.place != engine.InPhase && len(x.past.open) > 0
	x.mu.Unlock()
	if waits || x.inHook() {
		return nil
	}
	return x.sameMembers(ctx)
}

func (r *runner) compareMembers(ctx context.Context) error {
	if r.settling {
		r.resurvey(ctx) // open tasks have been settled since the last survey
	}
	r.mu.Lock()
	c, expected := r.world.Clone().Cluster, r.past.members
	want, another := membersLine{Cluster: r.past.began}, r.past.isAnotherCluster(&c)
	r.mu.Unlock()
	if expected == nil && !another {
		return nil // the run could not see its members
	}
	if expected != nil {
		want = *expected
	}
	live, ok := seenMembers(&c)
	if c.Known && c.ID != want.Cluster {
		return r.reportDrift(&driftError{
			final:   true,
			summary: fmt.Sprintf("the run was begun on cluster %s, and this is cluster %s", want.Cluster, c.ID),
			detail: fmt.Sprintf("The run was begun on cluster %s, and the endpoints now belong to cluster %s. "+
				"The journal does not apply to that cluster. Begin a new run.", want.Cluster, c.ID),
		})
	}
	if c.Refused {
		return r.reportDrift(&driftError{
			blind:   true,
			summary: "cannot check whether the members have changed since the run stopped: " + oneLine(c.Why),
			detail:  sentence(oneLine(c.Why)) + "\n\nCorrect that, then resume.",
		})
	}
	if !ok {
		why := c.Why
		if c.Known {
			why = "it has no quorum"
		}
		r.emit(Event{Kind: Finding, Message: "cannot check whether the members have changed since the run stopped: " + oneLine(why)})
		return nil
	}
	rows := describeDifferences(want, live)
	if len(rows) == 0 {
		return nil
	}
	e := &driftError{
		summary: "the cluster's members have changed since the run stopped",
		detail:  "Somebody has changed the cluster's members since the run stopped, so its earlier decisions may no longer be safe.",
		rows:    rows,
	}
	if !r.acceptDrift {
		return r.reportDrift(e)
	}
	r.emit(Event{Kind: Finding, Message: e.summary, Diagnostics: engine.Diagnostics{e.diagnostic(engine.Warning)}})
	if err := r.recordOverride("changes of the members: " + strings.Join(describeChangedMembers(want, live), ", ")); err != nil {
		return err
	}
	r.past.setExpectedMembers(&live)
	return r.record(clusterLine{T: "cluster", membersLine: live, At: r.env.now()})
}

// reportDrift returns e, which ends the run. An abort only reports it, because abort is
// the way to close such a run.
func (r *runner) reportDrift(e *driftError) error {
	if r.aborting {
		r.emit(Event{Kind: Finding, Message: e.summary, Diagnostics: engine.Diagnostics{e.diagnostic(engine.Warning)}})
		return nil
	}
	return e
}

// describeDifferences returns a table of all members, journal beside cluster; nil if they
// are the same.
func describeDifferences(journal, live membersLine) []string {
	if len(describeChangedMembers(journal, live)) == 0 {
		return nil
	}
	rows := [][3]string{{"member", "journal", "cluster"}}
	for _, p := range pairMembers(journal, live) {
		rows = append(rows, [3]string{p.label(), p.journal.describe(), p.live.describe()})
	}
	var widths [2]int
	for _, row := range rows {
		for i := range widths {
			widths[i] = max(widths[i], len([]rune(row[i])))
		}
	}
	var lines []string
	for _, row := range rows {
		lines = append(lines, fmt.Sprintf("%-*s  %-*s  %s", widths[0], row[0], widths[1], row[1], row[2]))
	}
	return lines
}

// describeChangedMembers returns a few words for each member that is different.
func describeChangedMembers(journal, live membersLine) []string {
	var words []string
	for _, p := range pairMembers(journal, live) {
		switch {
		case p.journal == nil:
			words = append(words, "unexpected member "+p.label())
		case p.live == nil:
			words = append(words, "missing member "+p.label())
		case !p.journal.sameMember(*p.live):
			words = append(words, "changed member "+p.label())
		}
	}
	return words
}

// pair is one member in the journal and in the cluster; nil if it is not in one of them.
type pair struct{ journal, live *memberLine }

func (p pair) label() string {
	m := p.live
	if m == nil || m.Name == "" && p.journal != nil {
		m = p.journal
	}
	if m.Name == "" {
		return m.ID
	}
	return m.ID + " (" + m.Name + ")"
}

func (m *memberLine) describe() string {
	switch {
	case m == nil:
		return "-"
	case m.Learner:
		return "learner at " + strings.Join(m.PeerURLs, ", ")
	}
	return "voter at " + strings.Join(m.PeerURLs, ", ")
}

func pairMembers(journal, live membersLine) []pair {
	byID := map[string]pair{}
	for i := range journal.Members {
		byID[journal.Members[i].ID] = pair{journal: &journal.Members[i]}
	}
	for i := range live.Members {
		p := byID[live.Members[i].ID]
		p.live = &live.Members[i]
		byID[live.Members[i].ID] = p
	}
	return sortedValues(byID)
}
