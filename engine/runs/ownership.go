package runs

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/maxage"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A run changes a host only while the member on it is one that the run found at its
// beginning or has added itself. While a run is interrupted, or its process is suspended,
// somebody else may replace that member. The remaining tasks on that host, rescue
// included, would then stop a healthy member and move its data away.
//
// With a quorum, the member list shows which member is on a host. Without one, a member's
// list may be out of date, so a rescue also reads the IDs in the log of the host's data
// directory.

// errAnotherRun says that a task of rescue or always was skipped, because the member that
// it would have changed was added by somebody else, or is kept by an abort.
var errAnotherRun = errors.New("the member was not added by this run")

// refuseForeignMember returns an error if the change that x is about to make concerns a
// member that somebody else has added. In a phase the error is drift, which ends the run.
// In rescue and always it is errAnotherRun, which skips the task, or says that this cannot
// be decided.
func (x *taskRun) refuseForeignMember(ctx context.Context, look engine.Look) error {
	x.mu.Lock()
	tells, began := x.state.KnowsOwnMembers(), x.state.Began != "" && !x.state.Replaced
	old := x.watch.SinceSurvey() > maxage.MemberOnHost || x.suspensions.countNow() != x.seenWake
	x.mu.Unlock()
	if !began || x.inHook() || (x.place == engine.InPhase && x.mustCheckData()) {
		return nil
	}
	if old {
		x.resurvey(ctx, x.modelPolicy())
	}
	x.mu.Lock()
	c := x.world.Clone().Cluster
	m := x.state.ForeignMemberOn(&c, x.host)
	if m == nil {
		m = x.state.ForeignMemberNamed(&c, evaluate.MemberIDArguments(x.t, x.plain))
	}
	kept := x.state.KeptVoter(&c, x.host, evaluate.MemberIDArguments(x.t, x.plain))
	x.mu.Unlock()
	if kept != nil && x.aborting && x.place == engine.InRescue {
		return x.spare(history.DescribeKept(kept))
	}
	// The tasks of a phase cannot harm a member that has never run.
	if m != nil && (x.place != engine.InPhase || m.Name != "") {
		return x.skipForeignMember(history.DescribeMember(m), m.Host)
	}
	if _, agreed := history.SeenMembers(&c); agreed || !tells || x.host == "" || x.place == engine.InPhase {
		return nil
	}
	return x.refuseForeignData(ctx, look)
}

// refuseForeignData is refuseForeignMember for a rescue while the cluster has no quorum: the
// log in the host's data directory shows which member runs there.
func (x *taskRun) refuseForeignData(ctx context.Context, look engine.Look) error {
	var data world.Data
	var err error
	if x.env.Data != nil {
		data, err = x.env.Data(ctx, look)
	}
	x.mu.Lock()
	_, own := x.state.Own[data.Member]
	x.mu.Unlock()
	switch {
	case err != nil:
		return err
	case data.Known && !data.Present, own:
		return nil
	case data.Member != "":
		return x.skipForeignMember("member "+data.Member, x.host)
	}
	return fmt.Errorf("the cluster has no quorum, and the data directory on %s does not show which member runs there; nothing was changed", x.host)
}

// mustCheckData reports whether an unknown member may come from this run itself: a task of
// it has run a command, which may add a member, and no other process has worked on the run.
func (x *taskRun) mustCheckData() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return !x.state.IsResumed() && x.opaque
}

// skipForeignMember returns the error of a change that concerns somebody else's member.
func (x *taskRun) skipForeignMember(member, host string) error {
	on := prose.OnHost(host)
	if x.place != engine.InPhase {
		return x.spare(member + on + " was not added by this run, so it is not changed")
	}
	return &driftError{
		final:   true,
		summary: fmt.Sprintf("%s%s was not added by this run", member, on),
		detail: fmt.Sprintf("%s would change %s%s, which was added by somebody else after this run started. "+
			"To change that member, start a new run.", x.address, member, on),
	}
}

// spare reports why a task of rescue or always is skipped, and returns errAnotherRun.
func (x *taskRun) spare(why string) error {
	x.emit(x.newEvent(Finding, func(e *Event) { e.Message = x.address + " is skipped: " + why }))
	x.noteCleanup(history.CleanupLine{Task: x.address, Fate: history.CleanupSpared})
	return errAnotherRun
}
