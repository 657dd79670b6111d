package render

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// memberTable lists the members with their figures. A dash is what a member does not say.
func (p Paint) memberTable(r check.Report) string {
	certificates := slices.ContainsFunc(r.Members, func(f check.MemberFacts) bool { return !firstExpiry(f).IsZero() })
	rows := [][]string{{"member", "role", "serves", "version", "behind", "database", "in use", "quota", "fsync", "commit"}}
	if certificates {
		rows[0] = append(rows[0], "certificate")
	}
	for _, m := range r.Cluster.Members {
		f := factsOf(r, m.ID)
		row := []string{
			r.Cluster.UniqueLabel(m), memberRole(r.Cluster, m), yesNo(m.Health == world.Healthy), cmp.Or(m.Version, "-"), fmt.Sprint(m.Lag),
			sizeOrDash(f.Size), sizeOrDash(f.InUse), sizeOrDash(f.Quota), latency(f.Fsync.P99, f.Fsync.Count), latency(f.Commit.P99, f.Commit.Count),
		}
		if certificates {
			row = append(row, untilDate(firstExpiry(f)))
		}
		rows = append(rows, row)
	}
	return p.fitColumns(rows)
}

// usageTable lists what clients can leak.
func (p Paint) usageTable(r check.Report) string {
	rows := [][]string{{"member", "memory", "watchers"}}
	for _, m := range r.Cluster.Members {
		f, watchers := factsOf(r, m.ID), "-"
		if f.WatchersKnown {
			watchers = fmt.Sprint(f.Watchers)
		}
		rows = append(rows, []string{r.Cluster.UniqueLabel(m), sizeOrDash(f.Memory), watchers})
	}
	leases := "not known"
	if r.Leases.IsExact {
		leases = fmt.Sprint(r.Leases.Count)
	} else if r.Leases.Count > 0 {
		leases = fmt.Sprint("at least ", r.Leases.Count)
	}
	return p.fitColumns(rows) + "\nLeases: " + leases + "\n"
}

// factsOf returns what the member with this ID says of itself; zero values if nothing.
func factsOf(r check.Report, id string) check.MemberFacts {
	if i := slices.IndexFunc(r.Members, func(f check.MemberFacts) bool { return f.ID == id }); i >= 0 {
		return r.Members[i]
	}
	return check.MemberFacts{}
}

func memberRole(c world.Cluster, m world.Member) string {
	switch {
	case m.Learner:
		return "learner"
	case m.ID == c.Leader:
		return "leader"
	}
	return "follower"
}

// firstExpiry returns when the first of the member's certificates and their authorities ends;
// zero if it shows none.
func firstExpiry(f check.MemberFacts) time.Time {
	var first time.Time
	for _, c := range f.Certificates {
		for _, end := range []time.Time{c.Until, c.AuthorityUntil} {
			if !end.IsZero() && (first.IsZero() || end.Before(first)) {
				first = end
			}
		}
	}
	return first
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

func sizeOrDash(bytes int64) string {
	if bytes == 0 {
		return "-"
	}
	return size.Format(bytes)
}

func latency(d time.Duration, measured uint64) string {
	if measured == 0 {
		return "-"
	}
	return Span(d)
}

func untilDate(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return "until " + t.UTC().Format(time.DateOnly)
}
