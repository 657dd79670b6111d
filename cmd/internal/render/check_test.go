package render

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

var checkedAt = time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)

// checkedCluster has three members, of which the last does not serve.
func checkedCluster() check.Report {
	member := func(id, name string, health world.Health) world.Member {
		return world.Member{ID: id, Name: name, Health: health, Version: "3.6.16"}
	}
	r := check.Report{
		Verdict: "etcd demo needs attention: 2 of 3 members serve; the next failure stops all writes.",
		Level:   check.Warning,
		Cluster: world.Cluster{Known: true, ID: "c1", Leader: "a1", Version: "3.6.0", Members: []world.Member{
			member("a1", "demo-etcd-1", world.Healthy), member("a2", "demo-etcd-2", world.Healthy), member("a3", "demo-etcd-3", world.Unhealthy),
		}},
		Members: []check.MemberFacts{
			{
				ID: "a1", Size: 3 << 30, InUse: 1 << 30, Quota: 8 << 30, Fsync: etcd.Latency{P99: 4 * time.Millisecond, Count: 900}, Commit: etcd.Latency{P99: 16 * time.Millisecond, Count: 90},
				Certificates: []etcd.Certificate{{Until: checkedAt.AddDate(1, 0, 0), AuthorityUntil: checkedAt.AddDate(0, 2, 0)}},
			},
			{ID: "a2", Size: 20 << 10},
			{ID: "a3"},
		},
		Findings: []check.Finding{
			{
				Code: "member-down", Level: check.Warning, About: "demo-etcd-3", Alert: "etcdMembersDown",
				Cause: "demo-etcd-3 does not serve: connection refused. If one more voter fails, the cluster accepts no writes.",
				Cure:  "Start it again.", Commands: []string{"ssh core@10.0.0.3 sudo systemctl start etcd-member.service"},
			},
			{Code: "host-unread", Level: check.Note, About: "demo-etcd-4", Cause: "It could not be read: no | route\nto host."},
		},
		At: checkedAt, Took: 52 * time.Millisecond,
	}
	return r
}

// silentCluster gives no answer.
func silentCluster() check.Report {
	return check.Report{
		Verdict: "etcd does not answer: its state is not known.", Level: check.Critical, Cluster: world.Cluster{Why: "connection refused"}, At: checkedAt,
		Findings: []check.Finding{{Code: "unreachable", Level: check.Critical, About: "cluster", Cause: "No endpoint answers.", Cure: "Check the endpoints."}},
	}
}

// healthyCluster has nothing but notes.
func healthyCluster() check.Report {
	r := checkedCluster()
	r.Verdict, r.Level, r.Findings = "etcd demo is healthy: 3 of 3 members serve, 1 may fail.", check.Note, r.Findings[1:]
	r.Cluster.Members[2].Health = world.Healthy
	return r
}

func TestCheck(t *testing.T) {
	golden(t, "check.txt", Paint{}.Check(checkedCluster(), 80))
	golden(t, "check-verbose.txt", Paint{Verbose: true}.Check(checkedCluster(), 0))
	if got, want := (Paint{}).Check(healthyCluster(), 80), "etcd demo is healthy: 3 of 3 members serve, 1 may fail.\n1 note, shown with --verbose.\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for line := range strings.Lines(Paint{}.Check(checkedCluster(), 40)) {
		if len(line) > 40 && !strings.Contains(line, "ssh") {
			t.Errorf("too long for 40 columns: %q", line)
		}
	}
	if !strings.Contains(Paint{On: true}.Check(checkedCluster(), 80), "\x1b[") {
		t.Error("painted text has no escape codes")
	}
}

// TestNagios holds that the text is one line with at most one bar, and the codes.
func TestNagios(t *testing.T) {
	critical := checkedCluster()
	critical.Level = check.Critical
	text := ""
	refused := silentCluster()
	refused.Level, refused.Findings[0].Level = check.Warning, check.Warning
	for want, r := range []check.Report{healthyCluster(), checkedCluster(), critical, refused} {
		if got := NagiosCode(r); got != want {
			t.Errorf("code %d, want %d", got, want)
		}
		line := NagiosLine(r)
		if strings.Count(line, "\n") != 1 || strings.Count(line, "|") > 1 {
			t.Errorf("not one line with one bar: %q", line)
		}
		text += line
	}
	if got := NagiosCode(silentCluster()); got != 2 {
		t.Errorf("code %d for a cluster that does not answer, want 2", got)
	}
	golden(t, "check-nagios.txt", text+NagiosUnknown("a | b\nc"))
}

func TestCheckRecords(t *testing.T) {
	text := ""
	for _, r := range CheckRecords(checkedCluster()) {
		r.Timestamp = checkedAt
		text += r.Line()
	}
	golden(t, "check.json", text)
}

// TestWriteMetrics writes over older metrics, with a report and without one.
func TestWriteMetrics(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd.prom")
	r := checkedCluster()
	for name, report := range map[string]*check.Report{"check.prom": &r, "check-failed.prom": nil} {
		if err := WriteMetrics(file, "demo", report, checkedAt); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		golden(t, name, string(got))
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o644 {
			t.Errorf("got %v, %v: the node exporter must be able to read it", info.Mode(), err)
		}
	}
	if left, err := os.ReadDir(filepath.Dir(file)); err != nil || len(left) != 1 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestCheckNamesOpenRun(t *testing.T) {
	r := check.Report{Level: check.Note, Findings: []check.Finding{{Code: "run-open", Level: check.Note, Cause: "Run r1 was interrupted."}}}
	if got := (Paint{}).Check(r, 80); !strings.Contains(got, "Run r1") {
		t.Errorf("got %q, want the run in it", got)
	}
}

func TestCheckShowsReasonsIfVerbose(t *testing.T) {
	const reason = "Why not start etcd (b): the data is unusable."
	r := check.Report{Findings: []check.Finding{{Level: check.Critical, Reasons: []string{reason}}}}
	for _, verbose := range []bool{false, true} {
		if got := (Paint{Verbose: verbose}).Check(r, 80); strings.Contains(got, reason) != verbose {
			t.Errorf("verbose %t: got %q", verbose, got)
		}
	}
}
