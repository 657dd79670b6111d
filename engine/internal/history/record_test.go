package history

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// recordOf reads the lines of a journal. `@N` stands for N seconds after ten o'clock.
func recordOf(t *testing.T, lines string) *Record {
	t.Helper()
	var payloads []json.RawMessage
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		text, at, ok := strings.Cut(strings.TrimSpace(line), "} @")
		if !ok {
			t.Fatalf("no time: %s", line)
		}
		offset, err := time.ParseDuration(at + "s")
		if err != nil {
			t.Fatal(err)
		}
		stamp, _ := time.Date(2026, 11, 22, 10, 0, 0, 0, time.UTC).Add(offset).MarshalJSON()
		payloads = append(payloads, json.RawMessage(text+`,"at":`+string(stamp)+"}"))
	}
	f, err := ReadLines(payloads)
	if err != nil {
		t.Fatal(err)
	}
	r, err := f.newRecord(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

const emptyResults = `{"type":["object",{}],"value":{}}`

// A process was killed in the middle of a change, the next one failed at a read, and the third
// one was stopped by its operator.
var threeProcesses = strings.ReplaceAll(`
	{"v":1,"t":"run","id":"r","cluster":"demo","user":"ada"} @0
	{"t":"incarnation","n":1,"operation":"run","user":"ada"} @1
	{"t":"phase","key":"phase[0]","name":"change","state":"begun"} @1
	{"t":"answer","task":"task.sure","question":"Go on?","answer":"demo","yes":true,"by":"ada"} @3
	{"t":"done","task":"task.sure","type":"confirm","effect":"control","phase":"change","place":"phase","status":"ok","results":RESULTS,"elapsed_ns":2000000000} @3
	{"t":"intent","task":"task.stop","type":"systemd_unit","effect":"change","host":"b","phase":"change","place":"phase","attempt":1,"verdict":{"checks":[{"id":"Q8","holds":true,"text":"2 of 3 serve"}]},"budget":{"known":true,"voters":3,"quorum":2,"healthy":3},"meanwhile":{"known":true,"voters":3,"quorum":2,"healthy":2}} @4
	{"t":"incarnation","n":2,"operation":"resume","user":"grace"} @1000
	{"t":"spare","budget":{"known":true,"voters":3,"quorum":2,"healthy":2}} @1001
	{"t":"fail","task":"task.stop","host":"b","effect":"none","message":"interrupted"} @1002
	{"t":"intent","task":"task.stop","type":"systemd_unit","effect":"change","host":"b","phase":"change","place":"phase","attempt":1,"verdict":{"checks":[]},"budget":{"known":true,"voters":3,"quorum":2,"healthy":2}} @1003
	{"t":"done","task":"task.stop","type":"systemd_unit","effect":"change","host":"b","phase":"change","place":"phase","status":"ok","changed":true,"results":RESULTS,"elapsed_ns":1000000000,"budget":{"known":true,"voters":3,"quorum":2,"healthy":3}} @1004
	{"t":"phase","key":"phase[0]","name":"change","state":"rescuing","task":"task.health","message":"not healthy"} @1014
	{"t":"phase","key":"phase[0]","name":"change","state":"failed","task":"task.health","message":"not healthy"} @1015
	{"t":"stop","status":"failed","task":"task.health","message":"not healthy"} @1015
	{"t":"incarnation","n":3,"operation":"resume","user":"ada"} @2000
	{"t":"stop","status":"interrupted","message":"interrupted"} @2001
`, "RESULTS", emptyResults)

func TestHistory(t *testing.T) {
	r := recordOf(t, threeProcesses)
	got := ""
	for _, h := range r.History {
		got += strings.Join([]string{h.Address, string(h.Status), h.Elapsed.String(), h.Message}, " ") + "\n"
	}
	if want := `task.sure ok 2s 
task.stop unknown 0s the process ended before the task did
task.stop failed 0s interrupted
task.stop ok 1s 
task.health failed 10s not healthy
`; got != want {
		t.Errorf("history: got %v, want %v", got, want)
	}
	if rules := r.History[1].Rules; len(rules) != 1 || rules[0].ID != "Q8" {
		t.Errorf("rules: got %+v", rules)
	}
	got = ""
	for _, p := range r.Processes {
		got += p.Operation + " " + p.User + " " + p.Ended.Sub(p.At).String() + "\n"
	}
	if want := "run ada 3s\nresume grace 15s\nresume ada 1s\n"; got != want {
		t.Errorf("processes: got %v, want %v", got, want)
	}
	got = ""
	for _, b := range r.Budgets {
		got += b.At.Format("15:04:05 ") + b.String() + "\n"
	}
	if want := "10:00:04 2 of 3 voters serve, quorum 2\n10:16:44 3 of 3 voters serve, quorum 2\n"; got != want {
		t.Errorf("budgets: got %v, want %v", got, want)
	}
	if len(r.Answers) != 1 || r.Answers[0].By != "ada" || !r.Answers[0].Yes || r.Answers[0].Question != "Go on?" {
		t.Errorf("answers: got %+v", r.Answers)
	}
	got = ""
	for _, s := range r.Stages {
		got += s.Name + " " + s.State + " " + s.Task + "\n"
	}
	if want := "change begun \nchange rescuing task.health\nchange failed task.health\n"; got != want {
		t.Errorf("stages: got %v, want %v", got, want)
	}
}

// The list of runs reads of a finished one only what it shows, whatever else is in its
// journal.
func TestListReadsLittleOfEndedRuns(t *testing.T) {
	lines := []json.RawMessage{
		json.RawMessage(`{"v":1,"t":"run","id":"r1","cluster":"demo","inputs":[{"name":"x","value":{}}]}`),
		json.RawMessage(`{"t":"incarnation","n":1,"at":"2026-11-22T09:55:00Z"}`),
		json.RawMessage(`{"t":"phase","key":"phase[0]","name":"prove","state":"ok","at":"2026-11-22T09:55:01Z"}`),
	}
	for range 1000 {
		lines = append(lines, json.RawMessage(`{"t":"done","task":5}`)) // cannot be decoded
	}
	lines = append(lines, json.RawMessage(`{"t":"end","state":"ok","at":"2026-11-22T09:55:02Z"}`))
	if _, err := ReadLines(lines); err == nil {
		t.Fatal("readLines does not read all")
	}
	f, err := readLinesOfEnded(lines)
	if err != nil {
		t.Fatal(err)
	}
	r, err := f.newRecord(t.TempDir())
	if err != nil || r.State != RunOK || r.Phase != "prove" || r.Cluster != "demo" || r.Ended.Second() != 2 {
		t.Errorf("got %+v, %v", r, err)
	}
	if _, err := readLinesOfEnded(lines[:len(lines)-1]); err == nil {
		t.Error("a run that has not ended was not read whole")
	}
}
