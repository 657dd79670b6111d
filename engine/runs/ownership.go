package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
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

// maxSurveyAge is how long a survey is recent enough to decide which member is on a host,
// unless the process was suspended since.
const maxSurveyAge = 3 * time.Second

// errAnotherRun says that a task of rescue or always was skipped, because the member that
// it would have changed was added by somebody else, or is kept by an abort.
var errAnotherRun = errors.New("the member is not one of this run")

// owned is the members that a run found at its beginning or has added, by ID. The value
// is the address of the task that added it, or "". Nil means that the run has never seen
// its members, so that nothing can be compared.
type owned map[string]string

// foundLine is the cluster of a run that began without a quorum: its ID was known, but its
// members were not certain.
type foundLine struct {
	T       string    `json:"t"` // "found"
	Cluster string    `json:"cluster"`
	At      time.Time `json:"at"`
}

// setFoundMembers sets the members of the run's beginning. Members found later were added
// by somebody else, and accepted by the operator.
func (f *journalState) setFoundMembers(l membersLine) {
	if f.own != nil {
		return
	}
	f.began = l.Cluster
	f.own = owned{}
	for _, m := range l.Members {
		f.own[m.ID] = ""
	}
}

// noteMembersChange makes l the members that the run expects after the task.
func (f *journalState) noteMembersChange(task string, l *membersLine) {
	if l != nil && f.own != nil && f.members != nil {
		for _, m := range l.Members {
			known := slices.ContainsFunc(f.members.Members, func(old memberLine) bool { return old.ID == m.ID })
			if _, own := f.own[m.ID]; !own && !known {
				f.own[m.ID] = task
			}
		}
	}
	f.setExpectedMembers(l)
}

// membersAddedBy returns the members that these tasks have added and that the run still
// expects in the cluster, by the address of the task that added them.
func (f *journalState) membersAddedBy(tasks []string) map[string]memberLine {
	still := map[string]memberLine{}
	if f.members == nil {
		return still
	}
	for _, m := range f.members.Members {
		if by := f.own[m.ID]; by != "" && belongsTo(by, tasks) {
			still[by] = m
		}
	}
	return still
}

// knowsOwnMembers reports whether the run can distinguish its own members from others.
func (f *journalState) knowsOwnMembers() bool { return f.own != nil && f.members != nil && !f.replaced }

// isAnotherCluster reports whether c is another cluster than the one that the run began
// with, unless the run itself has replaced it.
func (f *journalState) isAnotherCluster(c *world.Cluster) bool {
	return f.began != "" && !f.replaced && c.Known && c.ID != "" && c.ID != f.began
}

// foreignMemberOn returns the member on the host that the run neither found nor added; nil
// if there is none, or none is known.
func (f *journalState) foreignMemberOn(c *world.Cluster, host string) *world.Member {
	m := c.OnHost(host)
	switch {
	case !c.Known || m == nil || m.ID == "":
		return nil
	case f.isAnotherCluster(c):
		return m
	case !f.knowsOwnMembers():
		return nil
	}
	if _, own := f.own[m.ID]; own {
		return nil
	}
	return m
}

// foreignMemberNamed is foreignMemberOn for members that are given by ID.
func (f *journalState) foreignMemberNamed(c *world.Cluster, ids []string) *world.Member {
	if !f.knowsOwnMembers() || !c.Known {
		return nil
	}
	for _, id := range ids {
		m := findMember(c, id)
		if m == nil {
			continue
		}
		if _, own := f.own[m.ID]; !own {
			return m
		}
	}
	return nil
}

// keptVoter returns the member on the host, or with one of the IDs, that an abort leaves alone; nil if there is
// none. The run has added it, and the cluster has come to rely on it: it is a voter that serves, or
// that has run while somebody else changed the members.
func (f *journalState) keptVoter(c *world.Cluster, host string, ids []string) *world.Member {
	if !f.knowsOwnMembers() || !c.Known {
		return nil
	}
	isChanged := !slices.EqualFunc(f.members.Members, listedMembers(c).Members, func(a, b memberLine) bool { return a.ID == b.ID })
	concerned := []*world.Member{c.OnHost(host)}
	for _, id := range ids {
		concerned = append(concerned, findMember(c, id))
	}
	for _, m := range concerned {
		if m != nil && f.own[m.ID] != "" && !m.Learner && (m.Health == world.Healthy || m.Name != "" && isChanged) {
			return m
		}
	}
	return nil
}

// describeKept says why an abort does not change a member of keptVoter.
func describeKept(m *world.Member) string {
	return describeMember(m) + " has become a voter; to remove it: " + advice.Run("remove-member", "id="+m.ID)
}

// findMember returns the member with an ID as a playbook has it; nil if there is none.
func findMember(c *world.Cluster, id string) *world.Member {
	return c.Member(strings.TrimLeft(strings.TrimPrefix(strings.ToLower(id), "0x"), "0"))
}

// describeMember names a member with what helps to find out who added it.
func describeMember(m *world.Member) string {
	text := "member " + m.ID
	if label := m.Label(); label != m.ID {
		text += " (" + label + ")"
	}
	return text
}

// refuseForeignMember returns an error if the change that x is about to make concerns a
// member that somebody else has added. In a phase the error is drift, which ends the run.
// In rescue and always it is errAnotherRun, which skips the task, or says that this cannot
// be decided.
func (x *taskRun) refuseForeignMember(ctx context.Context, look engine.Look) error {
	x.mu.Lock()
	tells, began := x.past.knowsOwnMembers(), x.past.began != "" && !x.past.replaced
	old := time.Since(x.seen) > maxSurveyAge || x.suspensions.countNow() != x.seenWake
	x.mu.Unlock()
	if !began || x.inHook() || x.place == engine.InPhase && x.mustCheckData() {
		return nil
	}
	if old {
		x.resurvey(ctx)
	}
	x.mu.Lock()
	c := x.world.Clone().Cluster
	m := x.past.foreignMemberOn(&c, x.host)
	if m == nil {
		m = x.past.foreignMemberNamed(&c, memberIDArguments(x.t, x.plain))
	}
	kept := x.past.keptVoter(&c, x.host, memberIDArguments(x.t, x.plain))
	x.mu.Unlock()
	if kept != nil && x.aborting && x.place == engine.InRescue {
		return x.spare(describeKept(kept))
	}
	// The tasks of a phase cannot harm a member that has never run.
	if m != nil && (x.place != engine.InPhase || m.Name != "") {
		return x.skipForeignMember(describeMember(m), m.Host)
	}
	if _, agreed := seenMembers(&c); agreed || !tells || x.host == "" || x.place == engine.InPhase {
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
	_, own := x.past.own[data.Member]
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
	return x.past.n == 0 && x.opaque
}

// skipForeignMember returns the error of a change that concerns somebody else's member.
func (x *taskRun) skipForeignMember(member, host string) error {
	on := ""
	if host != "" {
		on = " on " + host
	}
	if x.place != engine.InPhase {
		return x.spare(member + on + " was not added by this run, so it is not changed")
	}
	return &driftError{
		final:   true,
		summary: fmt.Sprintf("%s%s was not added by this run", member, on),
		detail: fmt.Sprintf("%s would change %s%s, which was added by somebody else after this run began. "+
			"Nothing was changed.\n\nClose this run with %s. To change that member, begin a new run.",
			x.address, member, on, advice.Command("abort", x.env.Identity.ID)),
	}
}

// spare reports why a task of rescue or always is skipped, and returns errAnotherRun.
func (x *taskRun) spare(why string) error {
	x.emit(x.newEvent(Finding, func(e *Event) { e.Message = x.address + " is skipped: " + why }))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.spared = append(x.spared, x.address)
	return errAnotherRun
}

// memberIDArguments returns the member IDs in the task's arguments.
func memberIDArguments(t *engine.Task, args cty.Value) []string {
	var ids []string
	for _, a := range t.Type.Args {
		if v := args.GetAttr(a.Name); a.Kind == engine.MemberID && v.IsKnown() && !v.IsNull() {
			ids = append(ids, v.AsString())
		}
	}
	return ids
}
