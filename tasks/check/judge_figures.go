package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// Limits of the figures that members publish. Above the advised ones, writes are slow;
// above the others, etcd's own rules for Prometheus raise an alert.
const (
	quotaWarning, quotaCritical = 80, 95 // percent
	fragmented                  = 100 << 20

	fsyncAdvised, fsyncAlert, fsyncCritical = 10 * time.Millisecond, 500 * time.Millisecond, time.Second
	commitAdvised, commitAlert              = 25 * time.Millisecond, 250 * time.Millisecond
	peersAlert                              = 150 * time.Millisecond
	enoughMeasured                          = 1000 // so that a few slow ones at the start do not count
)

// judgeSpace is for the size of the databases. With the alarm NOSPACE, the finding on
// that has the figures.
func (j *judge) judgeSpace() {
	full := j.fullest()
	var loose []string
	var unused int64
	for _, f := range j.Members {
		if f.InUse > fragmented && f.InUse < f.Size/2 {
			loose, unused = append(loose, j.label(f.ID)), unused+f.Size-f.InUse
		}
	}
	alarm := slices.ContainsFunc(j.Cluster.Alarms, func(a world.Alarm) bool { return a.Kind == world.NoSpace })
	share := percent(full.Size, full.Quota)
	switch {
	case alarm:
	case share >= quotaWarning:
		j.judgeNearQuota(full, share)
	case len(loose) > 0:
		j.add(Note, "database-fragmented", j.names(loose), fmt.Sprintf("%s of the database files of %s is unused.", size.Format(unused), j.names(loose)),
			"Defragment them when the load is low."+j.pause()).offer(j.upkeep("defrag"))
	}
}

// judgeNearQuota names what helps: a defragmentation if much of the file is unused, a
// compaction if there is much history, and else a higher quota.
func (j *judge) judgeNearQuota(f etcd.MemberFacts, share int64) {
	level := Warning
	if share >= quotaCritical {
		level = Critical
	}
	about := j.label(f.ID)
	cause := fmt.Sprintf("The database of %s uses %s, which is %d %% of its quota of %s. When it is full, the cluster refuses writes.", about, size.Format(f.Size), share, size.Format(f.Quota))
	defrag := j.upkeep("defrag")
	if f.Size-f.InUse < fragmented {
		defrag = j.upkeep("defrag", "min_free=0") // by default, it skips so little
	}
	switch {
	case f.InUse > 0 && percent(f.InUse, f.Quota) < quotaWarning*3/4:
		j.add(level, "database-near-quota", about, fmt.Sprintf("%s Only %s is in use.", cause, size.Format(f.InUse)), "Defragment the members."+j.pause()).offer(defrag)
	case f.Revisions > f.Keys:
		j.add(level, "database-near-quota", about, fmt.Sprintf("%s It has %d old revisions for %d keys.", cause, f.Revisions, f.Keys),
			"Compact the history and defragment the members. Then let etcd or its clients compact the history regularly.").offer(j.upkeep("free-space"))
	case f.Quota < 8<<30:
		raise, plan := j.upkeep("configure", "set=quota-backend-bytes=8GiB"), j.etcdplay("plan", "free-space")
		j.add(level, "database-near-quota", about, cause+" Nearly all of it is current data.", "Raise the quota, or delete keys that are not needed. The playbook free-space lists the largest prefixes."+j.pause(),
			slices.Insert(plan, len(plan)-1, raise.Command)...).offer(raise)
	default:
		j.add(level, "database-near-quota", about, cause+" Nearly all of it is current data.", "Delete keys that are not needed. The playbook free-space lists the largest prefixes.").offer(j.upkeep("free-space"))
	}
}

// fullest returns the observation of the member whose database is nearest to its quota; zero if
// no quota is known.
func (j *judge) fullest() (full etcd.MemberFacts) {
	for _, f := range j.Members {
		if f.Quota > 0 && (full.Quota == 0 || percent(f.Size, f.Quota) > percent(full.Size, full.Quota)) {
			full = f
		}
	}
	return full
}

func percent(part, whole int64) int64 {
	if whole == 0 {
		return 0
	}
	return int64(100 * float64(part) / float64(whole))
}

// label names the member with this ID.
func (j *judge) label(id string) string {
	if m := j.Cluster.Member(id); m != nil {
		return j.Cluster.UniqueLabel(*m)
	}
	return id
}

// judgeSpeed is for disks, the network, and elections.
func (j *judge) judgeSpeed() {
	var unread []string
	why := ""
	for _, f := range j.Members {
		about := j.label(f.ID)
		if f.NoMetrics != "" {
			unread, why = append(unread, about), f.NoMetrics
			continue
		}
		j.judgeDiskSpeed(about, f)
		for _, to := range slices.Sorted(maps.Keys(f.Peers)) {
			if l := f.Peers[to]; l.P99 > peersAlert && l.Count >= enoughMeasured {
				j.add(Warning, "peers-slow", about, fmt.Sprintf("The round trip from %s to %s takes up to %s (99th percentile, %s).", about, j.label(to), round(l.P99), since(f)),
					"Check the network between the two hosts, and their CPU load.")
			}
		}
	}
	if len(unread) > 0 {
		j.add(Note, "figures-unread", j.names(unread), fmt.Sprintf("Could not read the disk and quota metrics of %s: %s.", j.names(unread), why), "No action is needed if the metrics are served at another URL on purpose.")
	}
	j.judgeElections()
}

func (j *judge) judgeDiskSpeed(about string, f etcd.MemberFacts) {
	const cure = "Check what else uses the disk, and whether it is shared or network storage. " +
		"If this member is the leader, move the leadership to another member for now."
	level := func(l etcd.Latency, advised, alert, critical time.Duration) Level {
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
	var remedies []Remedy
	if j.Cluster.Leader == f.ID && len(j.Cluster.Members) > 1 {
		remedies = append(remedies, j.newRemedy(costsNothing, "move-leader").leaveToPerson())
	}
	if l := level(f.Fsync, fsyncAdvised, fsyncAlert, fsyncCritical); l > Fine {
		j.add(l, "fsync-slow", about, fmt.Sprintf("The disk of %s takes up to %s to fsync the WAL (99th percentile, %s). More than 10 ms makes all writes slow.", about, round(f.Fsync.P99), since(f)), cure).offer(remedies...)
		return
	}
	if l := min(level(f.Commit, commitAdvised, commitAlert, commitAlert), Warning); l > Fine {
		j.add(l, "commit-slow", about, fmt.Sprintf("The disk of %s takes up to %s to commit to the database (99th percentile, %s). More than 25 ms makes all writes slow.", about, round(f.Commit.P99), since(f)), cure).offer(remedies...)
	}
}

// since says over which time the figures were counted.
func since(f etcd.MemberFacts) string {
	if f.Running <= 0 {
		return "since etcd started"
	}
	return "since etcd started " + ago(f.Running)
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// ago is a time in the past, in the largest unit that fits.
func ago(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%d days ago", int(d.Hours()/24))
	case d >= 2*time.Hour:
		return fmt.Sprintf("%d hours ago", int(d.Hours()))
	case d >= 2*time.Minute:
		return fmt.Sprintf("%d minutes ago", int(d.Minutes()))
	}
	return "a moment ago"
}

// judgeElections is for a leader that changes often. Every member counts each change, so
// the one that has seen most of them per hour is reported. A few changes are those of
// restarts and defragmentations, which move the leader on purpose.
func (j *judge) judgeElections() {
	var worst etcd.MemberFacts
	perHour := func(f etcd.MemberFacts) float64 { return float64(f.LeaderChanges) / max(f.Running.Hours(), 1) }
	for _, f := range j.Members {
		if perHour(f) > perHour(worst) {
			worst = f
		}
	}
	if worst.LeaderChanges >= 10 && perHour(worst) >= 1 {
		j.add(Warning, "leader-changes", wholeCluster, fmt.Sprintf("Member %s has seen the leader change %d times %s.", j.label(worst.ID), worst.LeaderChanges, since(worst)),
			"Look for slow disks and high CPU load, especially on the leader, then for network latency.")
	}
}

// judgeClocks compares the clocks of the members. Each is only known to lie between two
// limits, so the difference is the least that is certain.
func (j *judge) judgeClocks() {
	var first, last etcd.MemberFacts // the clock that is furthest behind, and ahead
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
		about := []string{j.label(last.ID), j.label(first.ID)}
		j.add(Warning, "clocks-differ", strings.Join(about, ", "), fmt.Sprintf("The clock of %s is at least %s ahead of that of %s.", about[0], apart.Round(time.Second), about[1]),
			"Check that both hosts synchronise their clocks (chronyc tracking, or timedatectl).")
	}
}
