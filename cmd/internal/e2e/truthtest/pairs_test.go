package truthtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// jobValues has the variables with which a pair calls each shipped job.
var jobValues = map[string]string{
	"configure":       `set = { snapshot-count = "5000" }`,
	"defrag":          `min_free = "0"`,
	"move-cluster":    `to = [host["demo-etcd-1"], host["demo-etcd-2"], host["demo-etcd-4"]]`,
	"move-leader":     ``,
	"remove-member":   `member = [host["demo-etcd-3"]], allow_no_tolerance = true`,
	"replace-member":  `failed = host["demo-etcd-3"], replacement = host["demo-etcd-5"], even_if_healthy = true`,
	"rolling-restart": ``,
	"scale":           `new = [host["demo-etcd-4"]]`,
}

// TestPairs calls two shipped jobs from one playbook, and holds the run to the saved plan as an approval does. The
// summary has to name each stop and each membership change, and must not promise more tolerance than the run had.
func TestPairs(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{
		{"move-cluster", "configure"},
		{"scale", "rolling-restart"},
		{"scale", "remove-member"},
		{"scale", "replace-member"},
		{"replace-member", "rolling-restart"},
		{"rolling-restart", "move-cluster"},
		{"rolling-restart", "configure"},
		{"configure", "remove-member"},
		{"move-leader", "defrag"},
		{"defrag", "rolling-restart"},
	} {
		t.Run(pair[0]+"-then-"+pair[1], func(t *testing.T) {
			t.Parallel()
			conntest.SkipSlow(t, "starts a cluster")
			tried := runPair(t, pair)
			saved, err := tried.saved.Plan.Restore()
			if err != nil {
				t.Fatal(err)
			}
			summary := map[string][]string{}
			for _, fact := range render.Headline(saved) {
				summary[fact.Label] = fact.Texts
			}
			t.Log(render.Paint{}.Summary(saved, nil))
			checkActions(t, tried, summary["Will"])
			tolerates := strings.Join(summary["Tolerates"], " ")
			// Whether replace-member adds first depends on the etcd version of the member that scale starts.
			if pair[1] == "replace-member" && strings.HasPrefix(tolerates, "unknown from task.job2/") {
				return
			}
			checkTolerance(t, tried, tolerates)
		})
	}
}

func runPair(t *testing.T, pair [2]string) *trial {
	t.Helper()
	c := &cluster{t: t, etcd: "3.6", state: t.TempDir(), work: t.TempDir(), types: map[string]int{}}
	c.o = sandbox.Options{Members: 3, Spares: 2, Etcd: programtest.Etcd(t, c.etcd)}
	c.start()
	text := "playbook \"pair\" { language = 1 }\n"
	for i, job := range pair {
		text += fmt.Sprintf("task \"playbook\" \"job%d\" {\n  source = %q\n  with = { %s }\n}\n", i+1, job, jobValues[job])
	}
	if err := os.WriteFile(filepath.Join(c.work, "pair.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	tried := &trial{c: c, playbook: playbook{file: "pair.hcl", files: map[string]string{"pair.hcl": text}}, isApproved: true}
	if _, err := tried.run(); err != nil {
		t.Fatal(err)
	}
	if tried.outcome.Status != runs.OK || len(tried.plan.Failed) > 0 || len(tried.found) > 0 {
		t.Fatalf("the run did not go as planned: %q\n%s", tried.found, tried.describe())
	}
	return tried
}

// checkActions looks for each stop and each membership change of the run in the lines of the summary.
func checkActions(t *testing.T, tried *trial, will []string) {
	t.Helper()
	watched := []string{"stop etcd on", "restart etcd on", "defragment", "add member", "remove member"}
	ofSecondJob := 0
	for _, e := range tried.events {
		if e.Kind != runs.TaskStart || e.Entry == nil || !slices.Contains(watched, e.Entry.Action.Do) {
			continue
		}
		if strings.HasPrefix(e.Address, "task.job2/") {
			ofSecondJob++
		}
		if !slices.ContainsFunc(will, func(line string) bool { return announces(line, e.Entry.Action) }) {
			t.Errorf("%s: the run did %q, and the summary has only %q", e.Address, e.Entry.Action, will)
		}
	}
	if ofSecondJob == 0 {
		t.Error("the second job has neither stopped nor added nor removed a member")
	}
}

// announces reports whether a line of a summary has the action. Only a defragmentation may leave its members open,
// because they depend on the sizes of the databases.
func announces(line string, a engine.Action) bool {
	whom, isSameKind := strings.CutPrefix(strings.TrimPrefix(line, "perhaps "), a.Do+" ")
	isOpen := a.Do == "defragment" && strings.Contains(whom, "known during the run")
	return isSameKind && (isOpen || strings.Contains(whom, a.Whom))
}

var promisedFailures = regexp.MustCompile(`^(no|\d+) failure`)

// checkTolerance compares the summary with the budgets that the run has recorded from its surveys.
func checkTolerance(t *testing.T, tried *trial, tolerates string) {
	t.Helper()
	match := promisedFailures.FindStringSubmatch(tolerates)
	if match == nil {
		t.Fatalf("got the tolerance %q, want a number", tolerates)
	}
	promised, _ := strconv.Atoi(match[1]) // "no" is zero
	for _, l := range tried.journal {
		for _, b := range []*world.Budget{l.Budget, l.Meanwhile} {
			if b != nil && b.Known && b.Tolerance() < promised {
				t.Errorf("%s: the run had %+v, and the summary promised %q", l.Task, *b, tolerates)
			}
		}
	}
}
