package render

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// WriteMetrics writes the report to a file for the textfile collector of Prometheus' node
// exporter, which never sees half of it. r is nil if there is no report: then only the time
// and the failure are written, so that nobody takes old values for new ones.
func WriteMetrics(file, cluster string, r *check.Report, now time.Time) error {
	return WriteAllMetrics(file, []Checked{{Cluster: cluster, Report: r}}, now)
}

// checkMetrics collects the gauges of one report.
type checkMetrics struct {
	gauges
	cluster string
}

func (m *checkMetrics) add(name, help string, value float64, labels ...string) {
	m.set(name, help, value, append([]string{"cluster", m.cluster}, labels...)...)
}

func (m *checkMetrics) addReport(r *check.Report) {
	m.add("duration_seconds", "How long the check took.", r.Took.Seconds())
	byLevel := map[check.Level]int{}
	for _, f := range r.Findings {
		byLevel[f.Level]++
		m.add("finding", "One for each finding of the last check.", 1, "level", f.Level.String(), "code", f.Code, "about", f.About)
	}
	for _, l := range []check.Level{check.Note, check.Warning, check.Critical} {
		m.add("findings", "How many findings of a level the last check had.", float64(byLevel[l]), "level", l.String())
	}
	if !r.Cluster.Known {
		return
	}
	b := r.Cluster.Budget()
	m.add("voters", "How many voting members the cluster has.", float64(b.Voters))
	m.add("voters_serving", "How many voting members serve.", float64(b.Healthy))
	m.add("tolerated_failures", "How many more voting members may fail without the loss of the quorum; negative if it is lost.", float64(b.Tolerance()))
	m.add("alarms", "How many alarms the cluster has.", float64(len(r.Cluster.Alarms)))
	for _, member := range r.Cluster.Members {
		m.addMember(r.Cluster.UniqueLabel(member), member, factsOf(*r, member.ID))
	}
}

// addMember adds the figures of one member, without those that it does not say.
func (m *checkMetrics) addMember(name string, member world.Member, f check.MemberFacts) {
	m.add("member_serves", "Whether a member serves.", oneIf(member.Health == world.Healthy), "member", name)
	for _, one := range []struct {
		name, help string
		bytes      int64
	}{
		{"member_database_size_bytes", "Size of the database file.", f.Size},
		{"member_database_in_use_bytes", "The part of the database file that has data.", f.InUse},
		{"member_database_quota_bytes", "The size of the database at which the cluster refuses writes.", f.Quota},
	} {
		if one.bytes > 0 {
			m.add(one.name, one.help, float64(one.bytes), "member", name)
		}
	}
	if end := firstExpiry(f); !end.IsZero() {
		m.add("member_certificate_expiry_timestamp_seconds", "When the first certificate of a member, or its CA certificate, expires, as Unix time.", float64(end.Unix()), "member", name)
	}
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
