package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// driftError says that the members are not those that the run left. It ends the run at
// once: rescue cannot mend that.
type driftError struct {
	final   bool // the run can never be resumed
	blind   bool // the members could not be read, for a reason that the operator can correct
	summary string
	detail  string
	rows    []string
	changes []string // a few words for each member that differs
}

func (e *driftError) Error() string { return e.summary }

func (e *driftError) Unwrap() []error {
	if e.final {
		return []error{ErrDrift, engine.ErrNeedsAbort}
	}
	return []error{ErrDrift}
}

// isAcceptable reports whether the operator may accept the difference.
func (e *driftError) isAcceptable() bool { return !e.final && !e.blind }

func (e *driftError) diagnostic(s engine.Severity) engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: s, Code: outcome.CodeMembers, Summary: "The cluster's members have changed", Detail: e.detail, Notes: e.rows,
	}
	if e.blind {
		d.Summary = "Cannot check the members"
		return d
	}
	if s == engine.Error && !e.final {
		d.Detail += "\n\nTo resume the run, undo the membership change or add --accept-drift."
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

// expectMembers records the members at the run's beginning, unless they are recorded
// already, or an open task may have changed them.
func (r *runner) expectMembers() error {
	c := &r.world.Cluster
	if r.state.Members != nil || r.state.Replaced || len(r.state.Open) > 0 || r.state.IsAnotherCluster(c) {
		return nil
	}
	l, ok := history.SeenMembers(c)
	switch {
	case !ok && (!c.Known || c.ID == "" || r.state.Began != ""):
		return nil
	case !ok:
		ids := lists.Map(c.Members, func(m world.Member) string { return m.ID })
		return r.record(history.FoundLine{T: "found", Cluster: c.ID, Members: ids, At: r.env.now()})
	}
	return r.record(history.ClusterLine{T: "cluster", MembersLine: l, At: r.env.now()})
}

// membersAfter returns the members that are expected after the task; nil if it does not
// change them. The caller holds mu until it has recorded them.
func (r *runner) membersAfter(advance func(*world.World)) *history.MembersLine {
	if advance == nil {
		return nil
	}
	var before history.MembersLine
	w := &world.World{Hosts: map[string]*world.Host{}}
	if r.state.Members != nil {
		before = *r.state.Members
		w.Cluster = before.Model()
	}
	advance(w)
	after := history.MembersLine{}
	switch {
	case w.Cluster.Replaced && !r.state.Replaced:
		after.Replaced, after.Elsewhere = true, w.Cluster.Elsewhere
	case w.Cluster.Replaced || r.state.Members == nil:
		return nil
	case w.Cluster.Known:
		after = history.ListedMembers(&w.Cluster)
	}
	if after.Equal(before) {
		return nil
	}
	return &after
}

// sameMembers compares the live cluster with the members that the journal expects, once
// in each process, before the process does anything new. Open tasks are settled first:
// their effect is no drift.
func (r *runner) sameMembers(ctx context.Context) error {
	if !r.state.IsResumed() || r.state.Head.Apart {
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
	waits := x.place != engine.InPhase && len(x.state.ListLeftOpen()) > 0
	x.mu.Unlock()
	if waits || x.inHook() {
		return nil
	}
	return x.sameMembers(ctx)
}

func (r *runner) compareMembers(ctx context.Context) error {
	if r.settling {
		r.resurvey(ctx, engine.SkipSilentIfQuorum) // open tasks have been settled since the last survey
	}
	r.mu.Lock()
	c := r.world.Clone().Cluster
	e, unknown := r.findDrift(&c)
	r.mu.Unlock()
	switch {
	case unknown != "":
		r.emit(Event{Kind: Finding, Message: "cannot check whether the members have changed since the run stopped: " + prose.OneLine(unknown)})
		return nil
	case e == nil:
		return nil
	case !e.isAcceptable() || !r.acceptDrift:
		return r.reportDrift(e)
	}
	r.emit(Event{Kind: Finding, Message: e.summary, Diagnostics: engine.Diagnostics{e.diagnostic(engine.Warning)}})
	if err := r.recordOverride("changes of the members: " + strings.Join(e.changes, ", ")); err != nil {
		return err
	}
	return r.record(history.ClusterLine{T: "cluster", MembersLine: history.ListedMembers(&c), At: r.env.now()})
}

// findDrift compares a surveyed cluster with the members that the run journal expects. unknown says why it cannot.
func (r *runner) findDrift(c *world.Cluster) (_ *driftError, unknown string) {
	want := history.MembersLine{Cluster: r.state.Began}
	if r.state.Members != nil {
		want = *r.state.Members
	} else if !r.state.IsAnotherCluster(c) {
		return nil, "" // the run could not see its members
	}
	live, isAgreed := history.SeenMembers(c)
	switch {
	case c.Known && c.ID != want.Cluster:
		return &driftError{
			final:   true,
			summary: fmt.Sprintf("the run was started on cluster %s, and this is cluster %s", want.Cluster, c.ID),
			detail: fmt.Sprintf("The run was started on cluster %s, and the endpoints now belong to cluster %s. "+
				"The run journal does not apply to that cluster. Start a new run.", want.Cluster, c.ID),
		}, ""
	case c.Refused:
		return &driftError{
			blind:   true,
			summary: "cannot check whether the members have changed since the run stopped: " + prose.OneLine(c.Why),
			detail:  evaluate.Sentence(prose.OneLine(c.Why)),
		}, ""
	case !isAgreed && c.Known:
		return nil, "it has no quorum"
	case !isAgreed:
		return nil, cmp.Or(c.Why, "no member answers")
	}
	rows := history.DescribeDifferences(want, live)
	if len(rows) == 0 {
		return nil, ""
	}
	return &driftError{
		summary: "the cluster's members have changed since the run stopped",
		detail:  "Somebody has changed the cluster's members since the run stopped, so its earlier decisions may no longer be safe.",
		rows:    rows, changes: history.DescribeChangedMembers(want, live),
	}, ""
}

// comparesMembersAtStart reports whether a resume compares the members before anything else. Open tasks are settled first.
func (r *runner) comparesMembersAtStart() bool {
	return len(r.state.Open) == 0 && !r.state.Head.Apart && r.state.End == nil
}

// refuseDriftInPlan refuses the plan of a resume whose run would refuse the members that it finds.
func (r *runner) refuseDriftInPlan(plan *Plan) {
	e, _ := r.findDrift(&plan.Cluster)
	if e != nil && !e.blind && (e.final || !r.env.AcceptsDrift) {
		plan.Entries, plan.Outputs = lists.Filter(plan.Entries, func(e Entry) bool { return e.Recorded }), nil
		planner.RefuseResume(plan, r.state, e, driftFindings(e))
	}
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

// JoinedEndpoints is that of the journal so far.
func (r *runner) joinedEndpoints() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.JoinedEndpoints(r.program)
}

// listMovedVoters returns the hosts of the voters, if the run has added one on another host than the
// inventory's members. Otherwise a member that is missing is still wanted where the inventory lists it.
func (r *runner) listMovedVoters(c *world.Cluster) (hosts []string) {
	if _, agreed := history.SeenMembers(c); !agreed || r.state.IsAnotherCluster(c) {
		return nil
	}
	moved := false
	for _, m := range c.Members {
		if m.Host != "" && !m.Learner {
			hosts = append(hosts, m.Host)
			isOwnOnNewHost := r.state.Own[m.ID] != "" && !slices.Contains(r.program.Cluster.Members, m.Host)
			moved = moved || isOwnOnNewHost
		}
	}
	if !moved {
		return nil
	}
	return hosts
}
