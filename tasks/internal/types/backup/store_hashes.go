package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// runHashes lets all backup destinations of a run share one comparison.
type runHashes struct {
	sync.Mutex
	run   string
	check sources.HashCheck
}

// findHashes returns the Hashes of a record that is being stored in a destination. snapshot is the path of its plain file.
// A failed comparison is only a warning.
func findHashes(ctx context.Context, l engine.Look, place backup.Contents, r backup.Record, snapshot string) sources.HashCheck {
	known := backup.MergeHashChecks(place.Backups, r.ClusterID, time.Now())
	shared := memo.Shared[runHashes](l.Kept)
	shared.Lock()
	defer shared.Unlock()
	if shared.run != r.Name {
		shared.run = r.Name
		shared.check = updateHashes(ctx, l, r, snapshot, known)
	}
	return known.Merge(shared.check)
}

// hashSetupTimeout limits the wait for the cluster, and for the records in the other backup destinations.
const hashSetupTimeout = 10 * time.Second

func updateHashes(ctx context.Context, l engine.Look, r backup.Record, snapshot string, known sources.HashCheck) sources.HashCheck {
	clusterID, now := r.ClusterID, time.Now().UTC()
	// The switch does not apply to a known difference, which only a comparison can end.
	isSwitchedOff := slices.ContainsFunc(l.Cluster.Backups, func(p engine.BackupPlace) bool { return p.SkipsComparison })
	isSettled := known.IsRecent(now) && known.IsFinished()
	if known.Difference == nil && (isSettled || isSwitchedOff) {
		return known
	}
	limited, cancel := context.WithTimeout(ctx, hashSetupTimeout)
	defer cancel()
	withFixedTime := l
	withFixedTime.Extend = nil
	s, err := examine.OpenSession(limited, withFixedTime)
	if err != nil || s.Cluster.ID != clusterID { // a backup needs no quorum, but a comparison does
		return known
	}
	voters := lists.Filter(s.Cluster.Members, func(m world.Member) bool { return !m.Learner })
	ids := slices.Sorted(slices.Values(lists.Map(voters, func(m world.Member) string { return m.ID })))
	allServe := s.Cluster.Budget().Healthy == len(voters)
	isDue := func() bool { return isHashDue(known, ids, allServe, now) }
	if len(l.Cluster.Backups) > 1 && isDue() {
		all, _ := backup.List(limited, l, l.Cluster.Backups, l.Cluster.Name) // the task of a failed destination reports the error
		known = known.Merge(backup.MergeHashChecks(all, clusterID, now))
	}
	if isDue() {
		l.Say("comparing the data of the members")
		compared := compareInTime(ctx, l, s, r, snapshot)
		found := newHashCheck(compared, ids, now)
		if !found.IsFinished() && l.Warn != nil {
			l.Warn("The data of the members was not compared",
				explainUnfinished(compared)+" The backup is not affected. To compare now, run "+advice.Inline("check", "--hash")+".")
		}
		known = known.Merge(found)
	}
	warnOfDifference(l, s.Cluster, known.Difference)
	return known
}

// comparisonTimeout limits how long the comparison keeps a stored snapshot from becoming a backup, by its record.
const comparisonTimeout = time.Hour

// compareInTime gives up early if the time will not suffice. The session must not be able to extend that time.
func compareInTime(ctx context.Context, l engine.Look, s *examine.Session, r backup.Record, snapshot string) *examine.Comparison {
	if l.Extend != nil {
		l.Extend(comparisonTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, comparisonTimeout)
	defer cancel()
	if time.Since(r.Taken) > comparisonTimeout { // the run was resumed, and the member may have changed
		return s.CompareData(ctx)
	}
	return s.CompareWithSaved(ctx, r.MemberID, snapshot, r.Revision)
}

func explainUnfinished(c *examine.Comparison) string {
	if c != nil && c.Unfinished != "" {
		return engine.Capitalize(prose.OneLine(c.Unfinished)) + "."
	}
	return "Not all voters returned a hash of the same revision and compaction."
}

// isHashDue allows a second comparison on one day only if it can finish what the first has not, or if members were
// replaced after a difference.
func isHashDue(known sources.HashCheck, voters []string, allServe bool, now time.Time) bool {
	switch {
	case known.Difference == nil && len(voters) < 2:
		return false
	case !known.IsRecent(now):
		return true
	case !known.IsFinished() && allServe:
		return true
	}
	return known.Difference != nil && !slices.Equal(known.Voters, voters)
}

// newHashCheck takes a comparison, which is nil if it was interrupted.
func newHashCheck(c *examine.Comparison, voters []string, now time.Time) sources.HashCheck {
	check := sources.HashCheck{Attempted: now, Voters: voters}
	switch {
	case c == nil:
	case len(c.Different) > 0:
		check.Difference = &sources.HashDifference{Time: now, Revision: c.Revision, Members: c.Different, HasMajority: true}
	case !c.Equal:
		check.Difference = &sources.HashDifference{Time: now, Revision: c.Revision, Members: voters}
	case len(c.Missing) == 0:
		check.LastEqual = now
	}
	return check
}

func warnOfDifference(l engine.Look, c world.Cluster, d *sources.HashDifference) {
	if d == nil || l.Warn == nil {
		return
	}
	names := lists.Map(d.Members, func(id string) string {
		if m := c.Member(id); m != nil {
			return c.UniqueLabel(*m)
		}
		return id
	})
	l.Warn("The members have different data", fmt.Sprintf("Their hashes differed at %s, so a backup from %s does not replace a good backup. Run %s.",
		backup.Moment{Revision: d.Revision, Time: d.Time}, prose.List(names), advice.Inline("repair")))
}
