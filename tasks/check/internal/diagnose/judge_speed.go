package diagnose

import (
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// Above these limits, etcd's own rules for Prometheus raise an alert.
const (
	fsyncAlert, fsyncCritical = 500 * time.Millisecond, time.Second
	commitAlert               = 250 * time.Millisecond
	peersAlert                = 150 * time.Millisecond
	enoughMeasured            = 1000 // so that a few slow ones at the start do not count
)

// judgeSpeed is for disks, the network, and elections, by the figures that count from the start of each member.
func (j *judge) judgeSpeed() {
	var unread []string
	why := ""
	for _, m := range j.Members {
		if m.NoMetrics != "" {
			unread = append(unread, j.Label(m.ID))
			why = m.NoMetrics
			continue
		}
		j.judgeDiskSpeed(m)
		for _, to := range slices.Sorted(maps.Keys(m.Peers)) {
			if l := m.Peers[to]; l.P99 > peersAlert && l.Count >= enoughMeasured {
				j.add(j.ratePast(Warning), "peers-slow", j.Label(m.ID), PeerSlow{m, to})
			}
		}
	}
	if len(unread) > 0 {
		j.addShared(Note, "figures-unread", unread, MetricsUnread{why})
	}
	j.judgeElections()
}

func (j *judge) judgeDiskSpeed(m examine.MemberFacts) {
	isSlowNow := slices.ContainsFunc(j.Findings, func(f *Finding) bool {
		return f.Delay > 0 && f.About == j.Label(m.ID) && (f.Level > Note || j.Pace.IsWanted)
	})
	if isSlowNow { // and that finding has the cause
		return
	}
	most := j.ratePast(Critical)
	if now := j.Pace.Members[m.ID].Fsync; now.Count >= leastSlowCount && !MissesLimit(now, FsyncLimit) {
		most = Note
	}
	remedies := j.listLeaderMoves(m.ID)
	fsync := min(rateLatency(m.Fsync, FsyncLimit, fsyncAlert, fsyncCritical), most)
	commit := min(rateLatency(m.Commit, CommitLimit, commitAlert, commitAlert), j.ratePast(Warning))
	if fsync > Fine {
		j.add(fsync, "fsync-slow", j.Label(m.ID), FsyncSlow{m}).offer(remedies...)
	} else if commit > Fine {
		j.add(commit, "commit-slow", j.Label(m.ID), CommitSlow{m}).offer(remedies...)
	}
}

// ratePast returns the level of a figure that may be old. If the operator asks whether the cluster is slow now, it is a note.
func (j *judge) ratePast(level Level) Level {
	if j.Pace.IsWanted {
		return Note
	}
	return level
}

// listLeaderMoves returns the remedy for a slow member that leads, since every write waits for the leader.
func (j *judge) listLeaderMoves(id string) []Remedy {
	if j.Cluster.Leader != id || len(j.Cluster.Members) == 1 {
		return nil
	}
	return []Remedy{j.newRemedy(LosesNothing, "move-leader").leaveToPerson()}
}

func rateLatency(l examine.Latency, advised, alert, critical time.Duration) Level {
	switch {
	case l.Count < enoughMeasured || l.P99 <= advised:
		return Fine
	case l.P99 <= alert:
		return Note
	case l.P99 <= critical:
		return Warning
	}
	return Critical
}

// judgeElections is for a leader that changes often. Every member counts each change, so
// the one that has seen most of them per hour is reported. A few changes are those of
// restarts and defragmentations, which move the leader on purpose.
func (j *judge) judgeElections() {
	var worst examine.MemberFacts
	perHour := func(f examine.MemberFacts) float64 { return float64(f.LeaderChanges) / max(f.Running.Hours(), 1) }
	for _, f := range j.Members {
		if perHour(f) > perHour(worst) {
			worst = f
		}
	}
	if worst.LeaderChanges >= 10 && perHour(worst) >= 1 {
		j.add(j.ratePast(Warning), "leader-changes", wholeCluster, LeaderChanges{worst})
	}
}

// judgeClocks compares the clocks of the members. Each is only known to lie between two
// limits, so the difference is the least that is certain.
func (j *judge) judgeClocks() {
	var first, last examine.MemberFacts // the clock that is furthest behind, and ahead
	known := 0
	for _, f := range j.Members {
		if f.ClockMin == 0 && f.ClockMax == 0 {
			continue
		}
		if known == 0 || f.ClockMax < first.ClockMax {
			first = f
		}
		if known == 0 || f.ClockMin > last.ClockMin {
			last = f
		}
		known++
	}
	if apart := last.ClockMin - first.ClockMax; known > 1 && apart >= time.Second {
		p := ClocksDiffer{Ahead: j.Label(last.ID), Behind: j.Label(first.ID), By: apart}
		j.add(Warning, "clocks-differ", p.Ahead+", "+p.Behind, p)
	}
}
