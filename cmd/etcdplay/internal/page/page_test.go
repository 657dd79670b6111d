package page

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"flag"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/approval"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

var update = flag.Bool("update", false, "write the golden files anew")

func write(t *testing.T, c Content) string {
	t.Helper()
	var b bytes.Buffer
	if err := Write(&b, c); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

var (
	dataElement = regexp.MustCompile(`(?s)<script type="application/json" id="data">(.*?)</script>`)
	notText     = regexp.MustCompile(`(?s)<(style|script|title)\b.*?</(style|script|title)>`)
	tags        = regexp.MustCompile(`<[^>]*>`)
)

// dataOf returns the machine-readable copy in a page.
func dataOf(t *testing.T, page string) Data {
	t.Helper()
	found := dataElement.FindAllStringSubmatch(page, -1)
	if len(found) != 1 {
		t.Fatalf("%d elements with data, want 1", len(found))
	}
	var d Data
	dec := json.NewDecoder(strings.NewReader(found[0][1]))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&d); err != nil {
		t.Fatal(err)
	}
	return d
}

// textOf returns what a reader sees, with single spaces.
func textOf(page string) string {
	page = html.UnescapeString(tags.ReplaceAllString(notText.ReplaceAllString(page, " "), " "))
	return strings.Join(strings.Fields(page), " ")
}

func wantText(t *testing.T, page string, want ...string) {
	t.Helper()
	text := textOf(page)
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("%q is not in the page:\n%s", w, text)
		}
	}
}

// A run that failed once, and was resumed by somebody else.
func TestRun(t *testing.T) {
	c := genuine(t)
	page := write(t, c)
	wantText(
		t, page,
		"limits made 3 changes on cluster demo, and succeeded after 3.9s. It was resumed once.",
		"Run by ada and grace",
		"Hash of the plan "+c.Plan.Hash,
		"Tolerated no failure for 3.3s",
		"Phase change 5 steps, 3 changes, 3.5s; failed once before it succeeded",
		"failed 2026-12-24 17:35:58 UTC, after 29ms: sh: test -e",
		"+# <b>raised</b> for the winter",
		"-nofile = 1024",
		"token (sensitive) --var",
		"leader_moved false",
		"Changes 3 3 as planned",
	)
	if strings.Contains(page, "hunter2") {
		t.Error("a secret is in the page")
	}
	d := dataOf(t, page)
	if d.Format != Format || d.Run != c.Run.Identity.ID || d.State != runs.RunOK || d.Hash != c.Run.PlanHash || d.Exposed != c.Run.Exposed.Seconds() {
		t.Errorf("got %+v", d)
	}
	compareWithJournal(t, d, c.Run)
	if !bytes.Contains(d.Outputs, []byte(`"leader_moved":false`)) {
		t.Errorf("outputs: got %s", d.Outputs)
	}
}

// compareWithJournal compares every attempt of every task.
func compareWithJournal(t *testing.T, d Data, r *runs.Record) {
	t.Helper()
	type end struct {
		Task    string
		Status  runs.Status
		Ended   time.Time
		Seconds float64
	}
	order := func(a, b end) int { return a.Ended.Compare(b.Ended) }
	var got, want []end
	for _, s := range d.Steps {
		for _, a := range s.Attempts {
			got = append(got, end{s.Address, a.Status, a.Ended, a.Seconds})
		}
	}
	for _, h := range r.History {
		if h.Type != "playbook" {
			want = append(want, end{h.Address, h.Status, h.At.UTC(), h.Elapsed.Seconds()})
		}
	}
	slices.SortStableFunc(got, order)
	slices.SortStableFunc(want, order)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("tasks (-journal +page):\n%s", diff)
	}
}

func TestPlan(t *testing.T) {
	c := genuine(t)
	c.Run = nil
	page := write(t, c)
	wantText(
		t, page,
		"This run would make 3 changes on cluster demo. Nothing has been changed yet.",
		"It will restart etcd on demo-etcd-2",
		"Tolerates no failure while 2 of 3 members serve, 1 failure at the end",
		"Only if this phase fails",
		"Safety checks: 1 passes",
		"limits "+`"1244f2f7f043f8dba15f33d1fdcf3eda8ab8db91141b7550b2443baa5f70db9e"`,
	)
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	for _, hash := range []string{c.Plan.Hash, "sha256:another"} {
		s, err := approval.Sign(hash, key)
		if err != nil {
			t.Fatal(err)
		}
		c.Plan.Approvals = append(c.Plan.Approvals, s)
	}
	wantText(
		t, write(t, c), "Approved with the SSH key "+ssh.FingerprintSHA256(key.PublicKey()),
		"Approval that does not count the signature is not for this plan",
	)
	if d := dataOf(t, page); d.Run == "" || d.State != "" || len(d.Steps) != 7 || d.Steps[3].Planned != "changes" {
		t.Errorf("got %+v", d)
	}
}

// Without a saved plan, the page has what is in the journal.
func TestRunWithoutPlan(t *testing.T) {
	c := genuine(t)
	c.Plan, c.Run.PlanHash = nil, ""
	wantText(
		t, write(t, c), "limits made 3 changes on cluster demo", "Phase survey 1 step", "before etcd_health", "Because this phase failed read why systemd_journal on demo-etcd-2",
		"Safety checks: all 2 pass",
	)
}

func TestStates(t *testing.T) {
	failure := &runs.RecordedFailure{Address: "task.restart", Host: "demo-etcd-2", Message: "it did not start"}
	for state, want := range map[runs.RunState]string{
		runs.RunGoing:    "limits was running on cluster demo when this page was made. It had made 3 changes.",
		runs.RunFailed:   "limits failed on cluster demo at task.restart on demo-etcd-2 after 3.9s.",
		runs.RunStopped:  "limits was interrupted on cluster demo at task.restart on demo-etcd-2",
		runs.RunRefused:  "limits was stopped on cluster demo by a safety rule or a difference from its plan at task.restart on demo-etcd-2.",
		runs.RunUnknown:  "It is not known whether that task took effect.",
		runs.RunAborted:  "limits was aborted on cluster demo, and cannot be continued.",
		runs.RunNotBegun: "The process of this run died before it did anything.",
	} {
		c := genuine(t)
		c.Run.IsOfEarlyBuild = false // the recorded run is, and could then only be closed
		if c.Run.State = state; state == runs.RunNotBegun {
			c = Content{Run: &runs.Record{Identity: c.Run.Identity, State: state}}
		} else if state != runs.RunGoing && state != runs.RunAborted {
			c.Run.Failure = failure
		}
		page := write(t, c)
		wantText(t, page, want)
		resume := strings.Contains(textOf(page), "To continue it etcdplay resume "+c.Run.Identity.ID)
		if can := c.Run.Failure != nil; resume != can {
			t.Errorf("%s: the page says how to resume: %t", state, resume)
		}
	}
}

// A task was begun when the process was killed.
func TestOpenTask(t *testing.T) {
	c := genuine(t)
	c.Run.State, c.Run.Open = runs.RunUnknown, &runs.OpenTask{Address: "task.after", Type: "etcd_health", At: c.Run.Ended.Add(-time.Second)}
	for _, plan := range []bool{true, false} {
		if !plan {
			c.Plan = nil
		}
		wantText(t, write(t, c), "result unknown after etcd_health")
	}
}

// Text of users stays text, whatever is in it.
func TestTextStaysText(t *testing.T) {
	evil := "</script><script>alert(1)</script><!-- \u202eevil\u2066 \x1b[31m \x00 ${x} {{.}} \" ' &amp; <img src=x onerror=alert(1)>"
	c := invented{hosts: 2, tasks: 4, voters: 3, name: evil}.write(t)
	c.Run.History[1].Message, c.Run.History[1].Status = evil, runs.Failed
	c.Run.Identity.User, c.Run.Cluster = evil, evil
	c.Run.Answers = []runs.Answer{{Question: evil, Answer: evil, By: evil}}
	c.Run.Processes[0].User = evil
	c.Run.History[0].Host = evil
	page := write(t, c)
	if n := strings.Count(page, "<script"); n != 1 {
		t.Errorf("%d elements <script>, want only the data", n)
	}
	for _, bad := range []string{"<img", "\x1b", "\x00", "\u202e", "\u2066", "<!--"} {
		if strings.Contains(page, bad) {
			t.Errorf("the page has %q", bad)
		}
	}
	// The machine-readable copy has it as it was. The journal itself keeps no NUL.
	if got, want := dataOf(t, page).Cluster, evil; got != want {
		t.Errorf("cluster: got %q, want %q", got, want)
	}
}

// What needs nothing else has no address in it that a browser would load.
func TestNothingFromElsewhere(t *testing.T) {
	for _, page := range []string{write(t, genuine(t)), style, layout} {
		if found := regexp.MustCompile(`(?i)(src|srcset|data|action)\s*=\s*["']?[a-z]|@import|url\([^#)]|<(link|iframe|object|embed|img|form)\b`).FindString(page); found != "" {
			t.Errorf("the page loads something: %q", found)
		}
	}
}

func TestRehearsal(t *testing.T) {
	r := &rehearsal.Result{
		Format: rehearsal.Format, Playbook: "replace-member", Cluster: "prod", Began: made, Hosts: []string{"a", "b", "c"}, Data: "snapshot 20261224T021500Z-48c6, 1.2 GiB",
		Findings: []rehearsal.Finding{{Host: "c", Task: "task.start", Text: "etcd does not know the flag --enable-v2", Help: "Remove it from the unit."}},
		Status:   runs.OK, Seconds: 42, Exposed: 30, Stall: 1.5,
		Steps: []rehearsal.Step{{Number: 1, Address: "task.old", Type: "etcd_member_remove", Changed: true, Seconds: 2, Exposed: 1, Stall: 1.5}, {Number: 2, Address: "task.start", Type: "systemd_unit", Host: "c", Changed: true, Seconds: 40}},
		Stops: []rehearsal.Stop{
			{Address: "task.old", Killed: "a", Status: runs.OK, Seconds: 50, Commands: []string{"etcdplay resume"}},
			{Address: "task.start", Host: "c", Killed: "b", Status: runs.Failed, Seconds: 5, Commands: []string{"etcdplay run recover-quorum-v3", "etcdplay resume"}, Message: "the quorum was lost"},
		},
	}
	page := write(t, Content{Rehearsal: r, Made: made})
	wantText(
		t, page,
		"replace-member was rehearsed on a copy of cluster prod with snapshot 20261224T021500Z-48c6, 1.2 GiB, and succeeded there after 42s. Correct 1 finding before the real run.",
		"etcd does not know the flag --enable-v2 c, task.start Remove it from the unit.",
		"2 task.start on c b etcdplay run recover-quorum-v3 etcdplay resume failed after 5s the quorum was lost",
		"1 task.old 2s 1s 1.5s",
	)
	text := textOf(page)
	if strings.Index(text, "Findings") > strings.Index(text, "Tolerated no failure") {
		t.Error("the findings do not come first")
	}
	if d := dataOf(t, page); d.Rehearsal == nil || d.Rehearsal.Stops[1].Commands[0] != "etcdplay run recover-quorum-v3" {
		t.Errorf("got %+v", d)
	}
}

// Pages are kept: what version 1 wrote for programs is read for as long as there are such pages.
func TestDataOfVersion1(t *testing.T) {
	path := filepath.Join("testdata", "data1.json")
	if *update {
		found := dataElement.FindStringSubmatch(write(t, genuine(t)))
		if err := os.WriteFile(path, []byte(found[1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	d := dataOf(t, `<script type="application/json" id="data">`+string(text)+`</script>`)
	compareWithJournal(t, d, genuine(t).Run)
	if d.Format != 1 || len(d.Processes) != 2 || d.Processes[1].User != "grace" || !slices.ContainsFunc(d.Budgets, func(b DataBudget) bool {
		return b.Budget == world.Budget{Known: true, Voters: 3, Quorum: 2, Healthy: 2}
	}) {
		t.Errorf("got %+v", d)
	}
}

// The months between an interruption and its resume take a small part of the picture, and what
// ran has one scale.
func TestAxis(t *testing.T) {
	at := func(s float64) time.Time { return made.Add(seconds(s)) }
	month := 30 * 24 * 3600.0
	a := newAxis([]busy{{at(0), at(10), false}, {at(0), at(12), true}, {at(month), at(month + 20), false}}, true)
	if len(a.stretches) != 3 || !a.stretches[1].quiet || a.stretches[1].W > quietWidth {
		t.Fatalf("got %+v", a.stretches)
	}
	first, last := a.at(at(10))-a.at(at(0)), a.at(at(month+20))-a.at(at(month))
	if last < 1.9*first || last > 2.1*first {
		t.Errorf("10 s take %.1f %%, 20 s take %.1f %%", first, last)
	}
	if x := a.at(at(month + 20)); x < 99.9 || x > 100.1 {
		t.Errorf("the end is at %.1f %%", x)
	}
	labels := ""
	for _, k := range a.ticks() {
		labels += k.Text + "; "
	}
	if !strings.HasPrefix(labels, "5 Jan 08:00:00; ") || !strings.Contains(labels, "4 Feb 08:00:00; ") {
		t.Errorf("labels: %s", labels)
	}
}

// A journal of the first version has no processes' ends, plans or budgets of its own.
func TestFirstJournals(t *testing.T) {
	data, err := os.ReadFile(filepath.Join("..", "..", "..", "..", "engine", "runs", "testdata", "format1.journal"))
	if err != nil {
		t.Fatal(err)
	}
	state := t.TempDir()
	dir := filepath.Join(state, "runs", "old")
	if err := journal.MakeDir(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "journal"), data, 0o600); err != nil {
		t.Fatal(err)
	}
	wantText(t, write(t, open(t, state)), "test failed on cluster demo at task.two", "Why it stopped: no room")
}
