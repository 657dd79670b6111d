package render

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

// TestAlertRules has promtool evaluate docs/alert-rules.yml on the metrics that the program writes. The clock of promtool
// begins at the Unix epoch.
func TestAlertRules(t *testing.T) {
	conntest.SkipSlow(t, "needs promtool")
	promtool := os.Getenv("ETCDPLAY_PROMTOOL")
	if promtool == "" {
		conntest.Skip(t, "ETCDPLAY_PROMTOOL is not set")
	}
	const age = 30 * time.Hour
	now := time.Unix(0, 0).Add(age)
	checked := func(r *check.Report, ago time.Duration) string {
		return writeForTest(t, promtool, func(file string) error { return WriteMetrics(file, "demo", r, now.Add(-ago)) })
	}
	found := func(level check.Level) *check.Report {
		r := healthyCluster()
		r.Findings = []check.Finding{{Code: "member-down", Level: level, About: "a"}}
		return &r
	}
	stored := func(ago time.Duration, ranges ...backup.Range) string {
		contents := backup.Contents{Cluster: "demo", Place: engine.BackupPlace{Name: "nas"}, Backups: []backup.Backup{{State: backup.Complete}}, Ranges: ranges}
		contents.Backups[0].Taken = now.Add(-ago)
		return writeForTest(t, promtool, func(file string) error { return WriteBackupMetrics(file, []backup.Contents{contents}, now) })
	}
	healthy, fresh := checked(found(check.Note), time.Minute), stored(time.Hour)
	for _, c := range []struct{ name, metrics, want string }{
		{"healthy", healthy + fresh, ""},
		{"critical", checked(found(check.Critical), time.Minute) + fresh, "EtcdplayCritical"},
		{"warning", checked(found(check.Warning), time.Minute) + fresh, "EtcdplayWarning"},
		{"no report", checked(nil, time.Minute) + fresh, "EtcdplayCheckFailed"},
		{"an old check", checked(found(check.Note), time.Hour) + fresh, "EtcdplayCheckMissing"},
		{"an old backup", healthy + stored(27*time.Hour), "EtcdplayBackupOld"},
		{"a recorder has stopped", healthy + stored(time.Hour, backup.Range{Backup: "b", Until: now.Add(-time.Hour)}), "EtcdplayRecordingStopped"},
		{"no metrics", "", "EtcdplayCheckMissing EtcdplayBackupOld"},
	} {
		if out, err := exec.Command(promtool, "test", "rules", writeRuleTest(t, c.metrics, age, strings.Fields(c.want))).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", c.name, err, out)
		}
	}
}

// writeForTest returns the metrics that write puts into a file, which promtool has to accept.
func writeForTest(t *testing.T, promtool string, write func(file string) error) string {
	file := filepath.Join(t.TempDir(), "etcd.prom")
	if err := write(file); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lint := exec.Command(promtool, "check", "metrics")
	lint.Stdin = strings.NewReader(string(text))
	if out, err := lint.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return string(text)
}

// writeRuleTest returns a file for promtool, in which the metrics are constant, and exactly these alerts fire in the end.
func writeRuleTest(t *testing.T, metrics string, age time.Duration, alerts []string) string {
	type object = map[string]any
	var series []object
	for line := range strings.Lines(metrics) {
		if at := strings.LastIndexByte(line, ' '); !strings.HasPrefix(line, "#") {
			series = append(series, object{"series": line[:at], "values": fmt.Sprintf("%s+0x%.0f", strings.TrimSpace(line[at:]), age.Minutes())})
		}
	}
	rules, err := filepath.Abs("../../../docs/alert-rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	firing := object{
		"expr": `count by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": fmt.Sprintf("%.0fm", age.Minutes()),
		"exp_samples": lists.Map(alerts, func(name string) object { return object{"labels": `{alertname="` + name + `"}`, "value": 1} }),
	}
	text, _ := json.Marshal(object{ // has only strings and numbers; JSON is YAML too
		"rule_files": []string{rules}, "evaluation_interval": "1m",
		"tests": []object{{"interval": "1m", "input_series": series, "promql_expr_test": []object{firing}}},
	})
	file := filepath.Join(t.TempDir(), "test.yml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
