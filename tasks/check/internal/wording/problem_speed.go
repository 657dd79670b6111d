package wording

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

const cureSlowDisk = "Check what else uses the disk, and whether it is shared or network storage. " +
	"If this member is the leader, move the leadership to another member for now."

// speedProblem returns nil for a problem of another subject.
func (w Writer) speedProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.FsyncSlow:
		return say(fmt.Sprintf("The disk of %s takes up to %s to fsync the WAL (99th percentile, %s). More than 10 ms makes all writes slow.",
			f.About, round(p.Member.Fsync.P99), since(p.Member)), cureSlowDisk)
	case diagnose.CommitSlow:
		return say(fmt.Sprintf("The disk of %s takes up to %s to commit to the database (99th percentile, %s). More than 25 ms makes all writes slow.",
			f.About, round(p.Member.Commit.P99), since(p.Member)), cureSlowDisk)
	case diagnose.PeerSlow:
		return say(fmt.Sprintf("The round trip from %s to %s takes up to %s (99th percentile, %s).", f.About, w.Label(p.To), round(p.Member.Peers[p.To].P99), since(p.Member)),
			"Check the network between the two hosts, and their CPU load.")
	case diagnose.LeaderChanges:
		return say(fmt.Sprintf("Member %s has seen the leader change %d times %s.", w.Label(p.Member.ID), p.Member.LeaderChanges, since(p.Member)),
			"Look for slow disks and high CPU load, especially on the leader, then for network latency.")
	case diagnose.MetricsUnread:
		return say(fmt.Sprintf("Could not read the disk and quota metrics of %s: %s.", w.names(f.Names), p.Why),
			"No action is needed if the metrics are served at another URL on purpose.")
	case diagnose.ClocksDiffer:
		return say(fmt.Sprintf("The clock of %s is at least %s ahead of that of %s.", p.Ahead, p.By.Round(time.Second), p.Behind),
			"Check that both hosts synchronise their clocks (chronyc tracking, or timedatectl).")
	}
	return nil
}

// since says over which time the figures were counted.
func since(f examine.MemberFacts) string {
	if f.Running <= 0 {
		return "since etcd started"
	}
	return "since etcd started " + ago(f.Running)
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
