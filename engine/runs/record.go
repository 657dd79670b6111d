package runs

import (
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zclconf/go-cty/cty"
	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Record is a run according to its journal. It is read without a lock, so the run may still
// be going on.
type Record struct {
	Identity   engine.Identity
	Dir        string // the run's folder
	Invocation Invocation
	Playbook   RecordedPlaybook
	Cluster    string
	Inventory  string            // digest
	Templates  map[string]string // path to digest
	Inputs     []RecordedInput
	Changes    []engine.SiteChange // by site playbooks, as the run began
	Apart      bool                // it changes nothing that another run depends on, such as a backup
	Fleet      string              // ID of the fleet run that it is a part of; "" if none
	Mirrored   bool                // the folder is only a copy: see RefuseCopy
	State      RunState
	Tasks      []RecordedTask // finished ones, in the order in which they ended
	// History is every task that ended, also failed attempts, attempts that ended with their
	// process, and tasks that count as not run since their phase failed.
	History   []RecordedTask
	Open      *OpenTask // begun and not ended; nil if none
	Failure   *RecordedFailure
	Phase     string // the current or last phase
	Started   time.Time
	Ended     time.Time // of the last record
	Exposed   time.Duration
	NoQuorum  time.Duration        // the part of Exposed in which the cluster had no quorum
	Outputs   map[string]cty.Value // of a run that succeeded
	Overrides []string             // warnings and differences that the operator accepted, with the user
	Contacts  []Contact            // the machines that the run has connected to, by name
	Processes []Process            // that have worked on it, in order
	Budgets   []BudgetAt           // how the healthy voters and the quorum changed, in order
	Answers   []Answer             // of the operator
	Stages    []Stage              // of phases, in order
	PlanHash  string               // of the plan that it carried out; "" if an older version began it
	Approvals []Approval           // of that plan
	Outside   []OutsideTask        // of a rehearsal
	LeftHooks []LeftHook           // also of a run that has ended: resume runs them
	Remains   []string             // of an aborted run: the tasks whose changes may be left
	// ClusterID and PeerURLs are those of the voters that the run expects after its last task. They are
	// empty if it has not seen them, or has replaced the cluster.
	ClusterID string
	PeerURLs  []string

	pairs hookPairs
}

// Process is one that has worked on a run.
type Process struct {
	Operation string // "run", "resume", "abort"
	User      string
	PID       int       // on its own machine
	At        time.Time // when it began
	Ended     time.Time // of its last record
}

// BudgetAt is the budget from a moment on.
type BudgetAt struct {
	At time.Time
	world.Budget
}

// Answer is the operator's answer to a question.
type Answer struct {
	Task, Question, Answer, By string
	Yes                        bool
	At                         time.Time
}

// Approval is a person's approval of a plan, whose signature was checked before the run.
type Approval struct {
	By  string `json:"by"`  // as the file of allowed signers names the person
	Key string `json:"key"` // fingerprint, "SHA256:…"
}

// RecordedPlaybook is the playbook of a run.
type RecordedPlaybook struct {
	Name, Version, File, Digest string
	Language                    int
}

// RecordedInput is the value of a variable. Of a sensitive one only a keyed
// hash is kept; Value is then null.
type RecordedInput struct {
	Name      string
	Value     cty.Value
	Source    string
	Sensitive bool
}

// RecordedTask is one finished task.
type RecordedTask struct {
	Address string
	Type    string
	Effect  engine.Effect
	Host    string
	Status  Status
	How     How
	Changed bool
	Results cty.Value // sensitive parts null
	At      time.Time
	Elapsed time.Duration
	Phase   string
	Place   engine.Place
	Message string // of a failed attempt, why
	Attempt int    // from 1; zero if it has none
	// Rules are the safety rules, as they were checked immediately before the change.
	Rules []world.Check
}

// Stage is a state of a phase: "begun", "rescuing", "failed", "ok", "skipped".
type Stage struct {
	Key   string // `phase[0]`; in a called playbook `task.join["b"]/phase[0]`
	Name  string
	State string
	Task  string // which failed
	At    time.Time
}

// OpenTask is a task that was begun and whose end is not recorded.
type OpenTask struct {
	Address string
	Type    string
	Host    string
	Attempt int
	At      time.Time
}

// RecordedFailure is why a run stopped.
type RecordedFailure struct {
	Address string
	Host    string
	Message string
	Status  Status
}

// RunState is the state of a run.
type RunState string

const (
	RunGoing      RunState = "running"     // a process is working on it
	RunOK         RunState = "ok"          // ended well
	RunFailed     RunState = "failed"      // stopped by a failure; can be resumed
	RunStopped    RunState = "interrupted" // stopped by the operator, or its process died; can be resumed
	RunUnknown    RunState = "unknown"     // whether a task took effect is not known; resume checks it
	RunAborted    RunState = "aborted"     // closed for good
	RunRefused    RunState = "refused"     // stopped by a safety rule or by drift; can be resumed
	RunUnreadable RunState = "unreadable"  // its journal is damaged
	RunNotBegun   RunState = "not begun"   // its process died before it did anything; nothing to resume
)

// Runs lists the runs in the state folder, newest first. A run whose journal
// cannot be read is listed as RunUnreadable. A run that has ended comes without its tasks,
// inputs, outputs and exposure, which take most of the time to read: OpenRun has them.
func Runs(stateDir string) ([]*Record, error) {
	return RunsNamed(stateDir, "", math.MaxInt)
}

// RunsNamed is Runs for those whose IDs begin with prefix. It reads only the newest of them, no more
// than most; of the others it returns the ID and the folder.
func RunsNamed(stateDir, prefix string, most int) ([]*Record, error) {
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil, err
	}
	ids = slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, prefix) })
	records := make([]*Record, len(ids))
	for i, id := range ids {
		records[i] = &Record{Identity: engine.Identity{ID: id}, Dir: runDir(stateDir, id)}
	}
	var readers sync.WaitGroup
	var next atomic.Int64
	for range runtime.GOMAXPROCS(0) {
		readers.Go(func() {
			for i := int(next.Add(1)) - 1; i < min(len(ids), most); i = int(next.Add(1)) - 1 {
				r, err := readRunIn(stateDir, ids[i], readLinesOfEnded)
				if err != nil {
					records[i].State, records[i].Failure = RunUnreadable, &RecordedFailure{Message: oneLine(err.Error())}
					continue
				}
				records[i] = r
			}
		})
	}
	readers.Wait()
	return records, nil
}

// mostLooked is how many of the newest runs FindInterrupted reads.
const mostLooked = 20

// FindInterrupted returns the newest run on a cluster that was interrupted, if no run there has
// ended well since; nil if there is none. Its changes may be half done. Runs that change nothing
// that another one depends on do not count, however many there were since.
func FindInterrupted(stateDir, cluster string) *Record {
	return collectInterrupted(stateDir, func(name string) bool { return name == cluster })[cluster]
}

// FindAllInterrupted returns what FindInterrupted returns for each cluster, and reads the folder once. The
// map has a key for each cluster of the recent runs, so ListLeftHooks finds nothing for any other.
func FindAllInterrupted(stateDir string) map[string]*Record {
	return collectInterrupted(stateDir, func(string) bool { return true })
}

func collectInterrupted(stateDir string, wants func(cluster string) bool) map[string]*Record {
	ids, _ := runIDs(stateDir) // a folder that cannot be read shows no runs
	found, isDecided, looked := map[string]*Record{}, map[string]bool{}, 0
	for _, id := range ids {
		if looked == mostLooked {
			break
		}
		head, _ := readHead(runDir(stateDir, id))
		if head.Apart {
			continue
		}
		looked++
		if isDecided[head.Cluster] || !wants(head.Cluster) || head.Mirrored {
			continue
		}
		found[head.Cluster] = nil
		switch r, err := readRunIn(stateDir, id, readLinesOfEnded); {
		case err != nil:
		case r.State == RunStopped, r.State == RunUnknown:
			found[head.Cluster], isDecided[head.Cluster] = r, true
		case r.State == RunOK:
			isDecided[head.Cluster] = true
		}
	}
	return found
}

// OpenRun reads one run: by its ID, by a unique beginning or end of it, or with "" the last one. The
// last one may be RunNotBegun: an older run must not be mistaken for the one that was just
// killed. The error wraps ErrInput if there is no such run, and ErrState if its journal
// cannot be read.
func OpenRun(stateDir, id string) (*Record, error) {
	if _, err := os.Lstat(runDir(stateDir, id)); err == nil && engine.IsRunID(id) {
		return readRun(stateDir, id)
	}
	ids, err := runIDs(stateDir)
	if err != nil {
		return nil, err
	}
	fits := MatchIDs(ids, id)
	switch {
	case len(fits) == 0 && id == "":
		return nil, errorf(ErrInput, "there is no run yet")
	case len(fits) == 0:
		return nil, errorf(ErrInput, "there is no run %s; etcdplay runs lists them", id)
	case len(fits) > 1 && id != "":
		return nil, errorf(ErrInput, "several runs fit %s: %s", id, strings.Join(fits, ", "))
	}
	return readRun(stateDir, fits[0])
}

// runIDs returns the IDs of all runs, newest first. The process of such a run may have died
// before its first record.
func runIDs(stateDir string) ([]string, error) {
	ids, _, err := orderedRuns(stateDir)
	return ids, err
}

// orderedRuns returns the IDs of all runs, newest first, and the second in which the newest began,
// as IDs have it. That is the second in its ID, unless the run has a file beganName: it then carries
// out a plan that was made before another run began.
func orderedRuns(stateDir string) (ids []string, newest string, err error) {
	entries, err := os.ReadDir(filepath.Join(stateDir, "runs"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil
	}
	if err != nil {
		return nil, "", engine.Tag(err, ErrState)
	}
	runs, err := os.Open(filepath.Join(stateDir, "runs"))
	if err != nil {
		return nil, "", engine.Tag(err, ErrState)
	}
	defer runs.Close() // read only
	seconds := make(map[string]string, len(entries))
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		id := e.Name()
		second, _, _ := strings.Cut(id, "-")
		// Few runs have the file. To ask for it takes a third of the time of trying to open it, and
		// each run begins with this, however many there were before.
		if unix.Faccessat(int(runs.Fd()), id+"/"+beganName, unix.F_OK, 0) == nil {
			if began, err := os.ReadFile(filepath.Join(stateDir, "runs", id, beganName)); err == nil {
				second = string(began)
			}
		}
		seconds[id] = second
		newest = max(newest, second)
	}
	ids = sortedNames(seconds)
	slices.SortStableFunc(ids, func(a, b string) int {
		if order := strings.Compare(seconds[b], seconds[a]); order != 0 {
			return order
		}
		return whenMade(runDir(stateDir, b)).Compare(whenMade(runDir(stateDir, a)))
	})
	return ids, newest, nil
}

// whenMade returns when the run's folder was made: its reserve is written then, and never after.
func whenMade(dir string) time.Time {
	for _, path := range []string{filepath.Join(dir, "reserve"), dir} {
		if info, err := os.Lstat(path); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// beganName is the file in a run's folder with the second in which the run began, if the second in
// its ID would put the run before others that began earlier.
const beganName = "began"

func readRun(stateDir, id string) (*Record, error) { return readRunIn(stateDir, id, readLines) }

func readRunIn(stateDir, id string, readLines func([]json.RawMessage) (*journalState, error)) (*Record, error) {
	dir := runDir(stateDir, id)
	payloads, err := journal.Read(dir)
	if err != nil {
		return nil, errorf(ErrState, "run %s: %w", id, err)
	}
	f, err := readLines(payloads)
	if err != nil {
		return nil, err
	}
	if f.head.ID == "" {
		// Its process died before its first record, and so before it changed anything.
		return &Record{Identity: engine.Identity{ID: id}, Dir: dir, State: RunNotBegun}, nil
	}
	return f.newRecord(dir)
}

// newRecord returns the run's state for other packages.
func (f *journalState) newRecord(dir string) (*Record, error) {
	h := f.head
	r := &Record{
		Identity: engine.Identity{ID: h.ID, StartedAt: h.StartedAt, User: h.User, Rehearsal: h.Rehearsal}, Dir: dir, Invocation: h.Invocation,
		Playbook: RecordedPlaybook{
			Name: h.Playbook.Name, Version: h.Playbook.Version, File: h.Playbook.File,
			Digest: h.Playbook.Digest, Language: h.Playbook.Language,
		},
		Cluster: h.Cluster, Inventory: h.Inventory, Templates: h.Templates, Changes: h.Changes, Apart: h.Apart, Phase: f.phase,
		Started: h.StartedAt, Ended: f.last, Exposed: f.exposed, NoQuorum: f.outage, Overrides: f.overrides, Contacts: f.allContacts(),
		Fleet: h.Fleet, Mirrored: h.Mirrored, Outside: f.outside, LeftHooks: f.pairs.listLeft(), pairs: f.pairs,
		PlanHash: h.PlanHash, Approvals: h.Approvals, Processes: f.processes, Budgets: f.budgets, Answers: f.asked, Stages: f.stages,
	}
	if f.end != nil && f.end.State == RunAborted {
		r.Remains = f.describeChanges(nil)
	}
	if len(f.processes) > 0 { // the time in the run's ID may be days before, when the plan was made
		r.Started = f.processes[0].At
	}
	for _, in := range h.Inputs {
		v, err := in.Value.Decode()
		if err != nil {
			return nil, errorf(ErrState, "variable %s: %w", in.Name, err)
		}
		r.Inputs = append(r.Inputs, RecordedInput{Name: in.Name, Value: v, Source: in.Source, Sensitive: in.Sensitive})
	}
	for _, address := range f.order {
		t, err := f.done[address].task()
		if err != nil {
			return nil, err
		}
		r.Tasks = append(r.Tasks, t)
	}
	for _, a := range f.history {
		t, err := a.task()
		if err != nil {
			return nil, err
		}
		r.History = append(r.History, t)
	}
	for _, address := range sortedNames(f.open) {
		l := f.open[address]
		if r.Open == nil || l.At.After(r.Open.At) {
			r.Open = &OpenTask{Address: address, Type: l.Type, Host: l.Host, Attempt: l.Attempt, At: l.At}
		}
	}
	f.addMembers(r)
	if err := f.addOutputs(r); err != nil {
		return nil, err
	}
	r.State = f.runState(dir, r)
	return r, nil
}

func (l doneLine) task() (RecordedTask, error) {
	v, err := l.Results.Decode()
	if err != nil {
		return RecordedTask{}, errorf(ErrState, "results of %s: %w", l.Task, err)
	}
	return RecordedTask{
		Address: l.Task, Type: l.Type, Effect: l.Effect, Host: l.Host, Status: l.Status, How: l.How,
		Changed: l.Changed, Results: v, At: l.At, Elapsed: l.Elapsed, Phase: l.Phase, Place: l.Place,
	}, nil
}

func (f *journalState) addOutputs(r *Record) error {
	if f.end == nil || f.end.Outputs == nil {
		return nil
	}
	v, err := f.end.Outputs.Decode()
	if err != nil {
		return errorf(ErrState, "outputs: %w", err)
	}
	r.Outputs = map[string]cty.Value{}
	for name := range v.Type().AttributeTypes() {
		r.Outputs[name] = v.GetAttr(name)
	}
	return nil
}

// runState returns the state of the run, and sets r.Failure if it stopped.
func (f *journalState) runState(dir string, r *Record) RunState {
	if f.end != nil {
		r.Open = nil
		return f.end.State
	}
	if journal.InUse(dir) {
		return RunGoing
	}
	if f.stop == nil {
		why := "its process died"
		if note := journal.Note(dir); note != "" {
			why = "its journal could not be written (" + oneLine(note) + "); correct that before you continue"
		}
		if r.Open != nil {
			r.Failure = &RecordedFailure{
				Address: r.Open.Address, Host: r.Open.Host, Status: UnknownEnd,
				Message: why + "; resume checks whether the task took effect",
			}
			return RunUnknown
		}
		r.Failure = &RecordedFailure{Status: Interrupted, Message: why}
		return RunStopped
	}
	r.Failure = &RecordedFailure{
		Address: f.stop.Task, Host: f.stop.Host, Message: f.stop.Message, Status: f.stop.Status,
	}
	switch f.stop.Status {
	case Interrupted:
		return RunStopped
	case UnknownEnd:
		return RunUnknown
	case Refused:
		return RunRefused
	}
	return RunFailed
}
