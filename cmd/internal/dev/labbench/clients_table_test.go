package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func rowsOf(all ...noticed) (rows []job) {
	for _, n := range all {
		rows = append(rows, job{Title: n.Job, Noticed: &n})
	}
	return rows
}

func TestMisses(t *testing.T) {
	baselines := rowsOf(noticed{Job: baselineJob, Cache: cached, Stall: 1}, noticed{Job: baselineJob, Cache: evicted, Stall: 5})
	for _, c := range []struct {
		row       noticed
		baselines []job
		want      string
	}{
		{noticed{Job: "backup", Cache: cached, Silence: 10, Stall: 3, ShortLeases: 3, FailedWrites: 9}, baselines, ""},
		{noticed{Job: "backup", Cache: cached, Stall: 3.1}, baselines, "a stall of 3.1 s, against 1.0 s with etcdctl"},
		{noticed{Job: "backup", Cache: evicted, Stall: 7}, baselines, ""},
		{noticed{Job: "backup", Cache: evicted, Stall: 2}, nil, ""},
		{noticed{Job: "backup", Cache: evicted, Stall: 7}, nil, "a stall of 7.0 s, and no figure of etcdctl to compare it with"},
		{noticed{Job: "defrag-offline", Silence: 10.1, LongLeases: 1}, nil, "leases of 10 s lost: 1; silent for 10.1 s"},
		{noticed{Job: "defrag", Cache: cached, Silence: 60, Stall: 60, LongLeases: 3}, baselines, ""},
		{noticed{Job: "defrag", LostWrites: 1, UnseenWrites: 2}, nil, "acknowledged writes lost: 1; writes that the watch missed: 2"},
		{noticed{Job: "leader-backup", Failure: "no"}, nil, "it failed: no"},
	} {
		if got := strings.Join(c.row.listMisses(c.baselines), "; "); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.row, got, c.want)
		}
	}
}

// TestRepeatedRow: a row that is measured again replaces its own figures, and the rows of another size.
func TestRepeatedRow(t *testing.T) {
	dir := t.TempDir()
	s := setup{Results: filepath.Join(dir, "results.json"), Document: filepath.Join(dir, "benchmarks.md")}
	record := func(fresh ...noticed) string {
		recorded, err := s.readResults()
		if err == nil {
			err = s.record(clientsPart, measured{Jobs: mergeRows(recorded[clientsPart].Jobs, rowsOf(fresh...))})
		}
		if err != nil {
			t.Fatal(err)
		}
		return readText(s.Document)
	}
	record(
		noticed{Job: "idle", Cache: evicted, MB: 100, Seconds: 20, harm: harm{0.5, 0.25, 1, 2, 3}},
		noticed{Job: "check", Cache: cached, MB: 100, Seconds: 9},
		noticed{Job: "backup", Cache: cached, MB: 100, Failure: "exit status 2"},
	)
	text := record(noticed{Job: "check", Cache: cached, MB: 100, Seconds: 3, Silence: 2})
	const want = `--:|
| check | cached | 3.0 s | 2.0 s | 0.0 s | 0.00 s | 0 | 0 | 0 |
| backup | cached | failed | | | | | | |
| idle | evicted | 20.0 s |  | 0.5 s | 0.25 s | 1 | 2 | 3 |

`
	if !strings.Contains(text, want) || !strings.Contains(text, "- backup, cached: it failed: exit status 2.\n") {
		t.Errorf("got %s, want %s", text, want)
	}
	text = record(noticed{Job: "check", Cache: cached, MB: 2200})
	if strings.Contains(text, "| idle |") || !strings.Contains(text, "Each row has met its goals.") {
		t.Errorf("got %s, want only the row of 2200 MB", text)
	}
}

func TestJudgeOutput(t *testing.T) {
	finds := clientJob{finding: "etcd-2 has different data"}
	for _, c := range []struct {
		job     clientJob
		script  string
		isWrong bool
	}{
		{finds, "echo etcd-2 has different data; exit 1", false},
		{finds, "echo etcd-1 has different data; exit 1", true},
		{finds, "echo 3 of 3 members serve", true},
		{clientJob{}, "echo 3 of 3 members serve >&2; exit 1", false},
		{clientJob{}, "echo 3 of 3 members serve; exit 2", true},
		{clientJob{}, "echo the check did not finish; exit 1", true},
		{clientJob{argv: []string{"run"}}, "echo 3 of 3 members serve; exit 1", true},
	} {
		printed, exitErr := setup{}.transcribe(t.Context(), []string{"sh", "-c", c.script})
		if err := judgeOutput(c.job, printed, exitErr); (err != nil) != c.isWrong {
			t.Errorf("%s: got %v", c.script, err)
		}
	}
}
