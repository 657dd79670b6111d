package wording

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
)

// Speed is what was measured to say why a cluster is slow.
type Speed struct {
	Window  time.Duration
	Members []string
	Figures []Figure // only those that are known of some member
	Details []string // sentences about requests, clients and other processes
}

// Figure is one row of measurements.
type Figure struct {
	Name   string // stable, and ends in its unit
	Label  string
	Limit  *Value   // nil if there is none
	Values []*Value // in the order of Speed.Members; nil where it is not known
}

// Value is a number, and the same for people.
type Value struct {
	Number float64
	Text   string
}

// measured is all that the window shows of one member.
type measured struct {
	change   pace.Change
	writes   facts.Writes
	activity *facts.Activity
}

// row says how a Figure is made. read returns false if the number is not known.
type row struct {
	name, label string
	limit       float64
	write       func(float64) string
	read        func(measured) (float64, bool)
}

func seconds(n float64) string { return brief(time.Duration(n * float64(time.Second))) }

func ofMetrics(read func(pace.Change) float64) func(measured) (float64, bool) {
	return func(m measured) (float64, bool) { return read(m.change), m.change.IsKnown() }
}

func ofHost(read func(*facts.Activity) float64) func(measured) (float64, bool) {
	return func(m measured) (float64, bool) { return read(m.activity), m.activity.IsKnown() }
}

func listRows(heartbeat time.Duration) []row {
	return []row{
		{"write_p90_seconds", "test request, p90", diagnose.WriteLimit.Seconds(), seconds, func(m measured) (float64, bool) {
			return m.writes.Percentile(0.9).Seconds(), len(m.writes.Took) > 0
		}},
		{"fsync_p99_seconds", "WAL fsync, p99", diagnose.FsyncLimit.Seconds(), seconds, func(m measured) (float64, bool) {
			return m.change.Fsync.P99().Seconds(), m.change.Fsync.Count > 0
		}},
		{"commit_p99_seconds", "database commit, p99", diagnose.CommitLimit.Seconds(), seconds, func(m measured) (float64, bool) {
			return m.change.Commit.P99().Seconds(), m.change.Commit.Count > 0
		}},
		{"disk_busy_ratio", "disk busy", 0, percent, func(m measured) (float64, bool) {
			return m.activity.Disk.Busy, m.activity.Disk.Device != ""
		}},
		{"disk_written_bytes_per_second", "written to the disk", 0, bytesPerSecond, func(m measured) (float64, bool) {
			return m.activity.PerSecond(m.activity.Disk.Written), m.activity.Disk.Device != ""
		}},
		{"cpu_used_ratio", "CPU used", 0, percent, ofMetrics(func(c pace.Change) float64 { return c.PerSecond(int64(c.CPU)) / float64(time.Second) })},
		{"cpu_wait_ratio", "waiting for a CPU", diagnose.CPUWaitLimit, percent, func(m measured) (float64, bool) {
			return m.activity.Share(m.activity.CPU.Waited), m.activity.CPU.Ran > 0
		}},
		{"cpu_throttled_ratio", "CPU throttled", diagnose.ThrottleLimit, percent, func(m measured) (float64, bool) {
			return m.activity.CPU.Throttled, m.activity.CPU.Quota > 0
		}},
		{"cpu_steal_ratio", "CPU steal", diagnose.StealLimit, percent, ofHost(func(a *facts.Activity) float64 { return a.CPU.Steal })},
		{"cpu_pressure_ratio", "CPU pressure", 0, percent, func(m measured) (float64, bool) {
			return m.activity.CPU.Pressure, m.activity.HasPressure
		}},
		{"memory_pressure_ratio", "memory pressure", diagnose.MemoryPressureLimit, percent, func(m measured) (float64, bool) {
			return m.activity.Memory.Pressure, m.activity.HasPressure
		}},
		{"major_faults_per_second", "major page faults/s", diagnose.MajorFaultLimit, rate, ofHost(func(a *facts.Activity) float64 { return a.PerSecond(a.Memory.MajorFaults) })},
		{"peer_round_trip_seconds", "round trip to peers", heartbeat.Seconds(), seconds, func(m measured) (float64, bool) {
			total := facts.SumLinks(m.activity.Links...)
			return total.RoundTrip.Seconds(), total.Flows
		}},
		{"peer_retransmit_ratio", "retransmitted to peers", diagnose.LossLimit, percent, func(m measured) (float64, bool) {
			total := facts.SumLinks(m.activity.Links...)
			return total.Loss(), total.Segments > 0
		}},
		{"requests_per_second", "requests/s", 0, rate, ofMetrics(func(c pace.Change) float64 { return c.PerSecond(c.CountRequests()) })},
		{"sent_bytes_per_second", "sent to clients", 0, bytesPerSecond, ofMetrics(func(c pace.Change) float64 { return c.PerSecond(c.SentBytes) })},
		{"watchers", "watchers", 0, rate, ofMetrics(func(c pace.Change) float64 { return float64(c.Last.Watchers) })},
		{"slow_applies", "requests that took too long", 0, rate, ofMetrics(func(c pace.Change) float64 { return float64(c.SlowApplies) })},
		{"leader_changes", "leader changes", 0, rate, ofMetrics(func(c pace.Change) float64 { return float64(c.LeaderChanges) })},
	}
}

// Speed returns nil unless the operator has asked why the cluster is slow, and its members are known.
func (w Writer) Speed() *Speed {
	if !w.Pace.IsWanted || !w.Cluster.Known {
		return nil
	}
	s := &Speed{Window: w.Pace.Window, Members: lists.Map(w.Cluster.Members, w.LabelOf)}
	all := lists.Map(w.Cluster.Members, func(m world.Member) measured {
		return measured{w.Pace.Members[m.ID], w.Pace.Writes[m.ID], w.Pace.On(m.Host)}
	})
	var heartbeat time.Duration
	for i, m := range all {
		heartbeat = max(heartbeat, m.activity.Heartbeat)
		if details := m.listDetails(); len(details) > 0 {
			s.Details = append(s.Details, s.Members[i]+": "+strings.Join(details, " "))
		}
	}
	for _, r := range listRows(heartbeat) {
		figure := r.fill(all)
		if slices.ContainsFunc(figure.Values, func(v *Value) bool { return v != nil }) {
			s.Figures = append(s.Figures, figure)
		}
	}
	return s
}

func (r row) fill(members []measured) Figure {
	f := Figure{Name: r.name, Label: r.label, Values: make([]*Value, len(members))}
	if r.limit > 0 {
		f.Limit = &Value{r.limit, r.write(r.limit)}
	}
	for i, m := range members {
		if number, isKnown := r.read(m); isKnown {
			f.Values[i] = &Value{number, r.write(number)}
		}
	}
	return f
}

func (m measured) listDetails() (details []string) {
	a := m.activity
	add := func(format, list string) {
		if list != "" {
			details = append(details, fmt.Sprintf(format, list))
		}
	}
	add("It gets %s.", when(m.change.CountRequests() > 0, describeRequests(m.change)))
	add("Clients: %s.", strings.Join(lists.Map(a.Clients, func(c facts.Client) string { return describeClient(a, c) }), "; "))
	add("Slow reads: %s.", strings.Join(lists.Map(a.SlowRanges, describeRange), "; "))
	add("Other processes that write: %s.", prose.List(lists.Map(a.Disk.Writers, func(u facts.Usage) string {
		return describeProgram(u.Program) + " with " + bytesPerSecond(a.PerSecond(u.Amount))
	})))
	add("Other processes that use the CPU: %s.", describeCPUUsers(a))
	return details
}

// slowVerdicts has the cause for each code. Its argument is what the finding is about.
var slowVerdicts = map[string]string{
	"load-heavy":    "clients put a heavy load on %s",
	"disk-busy":     "another process keeps the disk of %s busy",
	"fsync-slow":    "the disk of %s is too slow",
	"commit-slow":   "the disk of %s is too slow",
	"cpu-short":     "%s is short of CPU time",
	"memory-short":  "%s is short of memory",
	"packets-lost":  "the network of %s loses packets",
	"peers-slow":    "the network of %s is too slow",
	"member-behind": "%s is far behind the leader",
}

// speedVerdict answers whether the cluster is slow; "" if a fault matters more. The findings have to be sorted.
func (w Writer) speedVerdict(name string) string {
	isFault := func(f *diagnose.Finding) bool { return !f.IsAboutSpeed() }
	if !w.Pace.IsWanted || slices.ContainsFunc(w.Findings, isFault) {
		return ""
	}
	if w.Level < diagnose.Warning {
		return fmt.Sprintf("%s is not slow: in %s, no figure showed a problem.", name, prose.Duration(w.Pace.Window)) +
			when(!w.HasInventory(), " Its hosts were not measured.")
	}
	first := w.Findings[0]
	about := first.About
	if len(first.Names) > 0 {
		about = w.names(first.Names)
	}
	switch first.Code {
	case "figures-unread":
		return "Cannot tell whether " + name + " is slow."
	case "leader-changes":
		return name + " is slow: its leader changes again and again."
	case "requests-slow":
		return name + " is slow, but the cause was not found."
	}
	return name + " is slow: " + fmt.Sprintf(slowVerdicts[first.Code], about) + "."
}
