package etcdclient

import (
	"context"
	"maps"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// An entry of the log adds at most one revision. So a member that is further in its revisions than
// its lead in applied entries explains has writes that the other one has lost. This needs no hash, and
// holds while clients write.
//
// etcd does not read the two numbers of a status at one moment, and members answer at different
// moments. So a difference counts only if it shows in each of several readings.
const (
	readingsOfLoss = 5
	pauseOfReading = 5 * time.Millisecond
)

// progress is how far a member has come, by one status.
type progress struct {
	applied  uint64
	revision int64
}

// lacks is how many revisions of other, which was read later, p should have and has not.
func (p progress) lacks(other progress) int64 {
	return other.revision - p.revision - max(int64(other.applied)-int64(p.applied), 0)
}

// mayLack reports whether p and other, which were read in any order, give a reason to read again.
func (p progress) mayLack(other progress) bool {
	return p.revision != other.revision && int64(p.applied)-p.revision > int64(other.applied)-other.revision
}

// findLosses returns how many revisions each member lacks, by ID. first is what a survey has read; read
// reads it again, and is not called if first shows no difference.
func findLosses(first map[string]progress, read func() map[string]progress) map[string]int64 {
	type pair struct{ poor, rich string }
	suspects := map[pair]int64{}
	for poor, p := range first {
		for rich, r := range first {
			if p.mayLack(r) {
				suspects[pair{poor, rich}] = 0
			}
		}
	}
	before := first
	for i := 0; i < readingsOfLoss && len(suspects) > 0; i++ {
		now := read()
		for s := range suspects {
			p, hasPoor := before[s.poor]
			r, hasRich := now[s.rich]
			suspects[s] = p.lacks(r)
			if !hasPoor || !hasRich {
				suspects[s] = 0
			}
		}
		maps.DeleteFunc(suspects, func(_ pair, lacks int64) bool { return lacks <= 0 })
		before = now
	}
	losses := map[string]int64{}
	for s, lacks := range suspects {
		losses[s.poor] = max(losses[s.poor], lacks)
	}
	return losses
}

// markLosses sets Lacks of the members that have lost writes. first is from their statuses in the survey.
func (a *Cluster) markLosses(ctx context.Context, c *world.Cluster, first map[string]progress) {
	losses := findLosses(first, func() map[string]progress {
		engine.Sleep(ctx, pauseOfReading)
		return a.readProgress(ctx, c.Members)
	})
	for i := range c.Members {
		c.Members[i].Lacks = losses[c.Members[i].ID]
	}
}

// readProgress asks the members that have answered the survey for their status, all at once.
func (a *Cluster) readProgress(ctx context.Context, members []world.Member) map[string]progress {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	answers := lists.MapParallel(members, func(m world.Member) *memberAnswer {
		if m.Endpoint == "" {
			return nil
		}
		if s, err := a.ReadStatus(ctx, m.Endpoint); err == nil && memberlist.HexID(s.Header.MemberId) == m.ID {
			return &memberAnswer{status: s}
		}
		return nil // a member that does not answer is left out
	})
	states := map[string]*memberAnswer{}
	for i, m := range members {
		states[m.ID] = answers[i]
	}
	return collectProgress(states)
}

// collectProgress returns the progress of the members that have answered a survey. Releases before 3.4
// do not report their applied index.
func collectProgress(states map[string]*memberAnswer) map[string]progress {
	all := map[string]progress{}
	for id, f := range states {
		if f != nil && f.status != nil && f.status.RaftAppliedIndex > 0 {
			all[id] = progress{f.status.RaftAppliedIndex, f.status.Header.Revision}
		}
	}
	return all
}
