package check

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
)

// outage sorts the voters of a cluster without a quorum by what they can do for a new one.
type outage struct {
	voters, quorum int
	running        []world.Member // on their own data, and wait for the others
	stopped        []world.Member // can be started
	blocked        []world.Member // may have their data, but a person has to do something first
	dead           []world.Member // have no data that they could start with
}

func (j *judge) sortVoters() (o outage) {
	for _, m := range j.members {
		h := j.hostFacts(m.Host)
		switch {
		case m.Learner:
			continue
		case m.Version != "":
			o.running = append(o.running, m)
		case j.whyUnusable(m) != "", h == nil && j.isUnborn(m):
			o.dead = append(o.dead, m)
		case m.Refused:
			o.running = append(o.running, m)
		case h == nil || h.Manager != "" || j.findObstacle(h) != nil:
			o.blocked = append(o.blocked, m)
		case j.canStart(m):
			o.stopped = append(o.stopped, m)
		case h.runs():
			o.running = append(o.running, m)
		default: // a run has masked it
			o.blocked = append(o.blocked, m)
		}
		o.voters++
	}
	o.quorum = world.Quorum(o.voters)
	return o
}

// findLeader returns the member that a quorum names as its leader, and that does so itself; nil if there is none.
func (o outage) findLeader() *world.Member {
	for _, m := range o.running {
		if m.Leader == m.ID && len(lists.Filter(o.running, func(r world.Member) bool { return r.Leader == m.ID })) >= o.quorum {
			return &m
		}
	}
	return nil
}

// findCommitted returns the highest index that any data of this cluster knows to be committed.
func (j *judge) findCommitted() uint64 {
	_, committed := j.findProgress()
	for i := range j.Hosts {
		if h := &j.Hosts[i]; j.isOwnData(h) {
			committed = max(committed, h.Evidence.Data.Commit, h.Evidence.Data.Applied)
		}
	}
	return committed
}

// isBehind reports whether the log of the member lacks entries that were committed.
func (j *judge) isBehind(m world.Member) bool {
	d := j.hostFacts(m.Host).evidence().Data
	return d != nil && (d.LogTrails || d.LogReadable && d.Index < j.findCommitted())
}

// canFillLog reports whether the data lacks nothing but the end of its log, and a voter can send that.
func (j *judge) canFillLog(d *snapshot.Holdings) bool {
	return d.LogTrails && (d.Whole || d.Locked) && slices.ContainsFunc(j.members, func(m world.Member) bool {
		other := j.hostFacts(m.Host).evidence().Data
		switch {
		case m.Learner:
			return false
		case other == nil:
			return m.Health == world.Healthy && m.Applied >= d.Outline.Applied && m.Revision >= d.Outline.Revision
		}
		return !other.LogTrails && other.Index >= d.Outline.Applied && other.Term >= d.Term && j.whyUnusable(m) == ""
	})
}

// chooseStarts returns the stopped members that may be started. A quorum of members that are behind could
// elect one of them, and overwrite what was committed. So of these, one less than a quorum may run.
func (j *judge) chooseStarts(o outage) (starts []world.Member) {
	behind := len(lists.Filter(o.running, j.isBehind))
	for _, m := range o.stopped {
		if j.isBehind(m) {
			if behind++; behind >= o.quorum {
				continue
			}
		}
		starts = append(starts, m)
	}
	return starts
}
