package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Job is the work on one cluster. It is done by a process of its own, etcdplay fleet job, so that a
// crash or a hang concerns no other cluster.
type Job struct {
	Spec    Spec    `json:"spec"`
	Cluster string  `json:"cluster"`
	Files   Files   `json:"files"`
	Run     string  `json:"run,omitempty"` // the ID of the run to continue; "" starts a new one
	Abort   bool    `json:"abort,omitempty"`
	Accepts Accepts `json:"accepts,omitzero"`
	// IsTakenOver means that the run is continued after a crash, not by a person. A failed run then stays failed.
	IsTakenOver bool   `json:"taken_over,omitempty"`
	Saved       *Saved `json:"saved,omitempty"` // has only the plan of this cluster
	// A job with one of these has no run: it checks clusters that are done, or sends a notice.
	Recheck map[string]Done `json:"recheck,omitempty"`
	Notice  *Notice         `json:"notice,omitempty"`

	// Runner sets these.
	Identity   engine.Identity `json:"identity,omitzero"` // of a new run
	Release    string          `json:"release,omitempty"`
	IsMirrored bool            `json:"mirrored,omitempty"` // a worker copies the journal to Temporal
}

// NewJob returns the work on a cluster.
func (f *Fleet) NewJob(c *Cluster, in Inputs) Job {
	files := Files{}
	maps.Copy(files, in.Playbook)
	maps.Copy(files, in.Clusters[c.Name])
	job := Job{Spec: f.Spec, Cluster: c.Name, Files: files, Run: c.Run, Abort: c.Abort, Accepts: c.Accepts}
	if s := in.Saved; s != nil {
		job.Saved = &Saved{Manifest: s.Manifest, Approvals: s.Approvals, Plans: map[string]SavedPlan{c.Name: s.Plans[c.Name]}}
	}
	return job
}

// Patience is how long a worker or its store may be silent before the run belongs to another worker.
// Beat is the time between the heartbeats of a worker.
const (
	Patience = 15 * time.Second
	Beat     = 2 * time.Second
)

// The messages from a Runner to the process of a mirrored job. The process reads first its Job and then
// these from stdin, as JSON. It writes reports to file descriptor 3.
const (
	messageAlive  = "alive"  // the worker still has the run
	messageStored = "stored" // Temporal has the last payload
)

// report is a message from the process to its Runner: a payload of the journal or, at the end, the outcome.
type report struct {
	Payload []byte   `json:"payload,omitempty"`
	Outcome *Outcome `json:"outcome,omitempty"`
	// MayRetry is set for a failure that no person has to judge.
	MayRetry bool              `json:"may_retry,omitempty"`
	Unwell   map[string]string `json:"unwell,omitempty"` // see Passage
}

// Link is the connection of a job's process to the Runner that has started it.
type Link struct {
	Job
	// Owned is cancelled when another worker may have taken over a mirrored run. The process has to stop
	// then, because its lease on the hosts keeps the other worker waiting.
	Owned context.Context

	reports *json.Encoder
	stored  chan struct{}
}

// OpenLink reads the job from stdin. For a mirrored job it goes on reading messages in the background.
func OpenLink(stdin io.Reader, reports io.Writer) (*Link, error) {
	l := &Link{Owned: context.Background(), reports: json.NewEncoder(reports), stored: make(chan struct{}, 1)}
	messages := json.NewDecoder(stdin)
	if err := messages.Decode(&l.Job); err != nil {
		return nil, fmt.Errorf("reading the job: %w", err)
	}
	if !l.IsMirrored {
		return l, nil // it finishes its run even if the Runner dies, which is best for the cluster
	}
	var lose context.CancelCauseFunc
	l.Owned, lose = context.WithCancelCause(l.Owned)
	go func() {
		timeout := time.AfterFunc(Patience, func() { lose(errors.New("its worker does not respond")) })
		var message string
		for messages.Decode(&message) == nil {
			if message == messageStored {
				l.stored <- struct{}{}
			}
			timeout.Reset(Patience)
		}
		lose(errors.New("its worker has exited, or no longer has the run"))
	}()
	return l, nil
}

// Mirror sends a payload of the journal to the worker, and waits until it is stored. It must not be called
// again after an error.
func (l *Link) Mirror(payload []byte) error {
	// The write blocks if the worker is frozen, and fails if it has ended. Owned is cancelled in both cases.
	go func() { _ = l.reports.Encode(report{Payload: payload}) }()
	select {
	case <-l.stored:
	case <-l.Owned.Done():
	}
	return context.Cause(l.Owned)
}

// Finish reports the outcome.
func (l *Link) Finish(o Outcome, mayRetry bool) {
	if l.Owned.Err() == nil {
		_ = l.reports.Encode(report{Outcome: &o, MayRetry: mayRetry}) // without a Runner, the journal has it
	}
}

// FinishRecheck reports what is wrong with some of the clusters of Job.Recheck.
func (l *Link) FinishRecheck(unwell map[string]string) {
	_ = l.reports.Encode(report{Outcome: &Outcome{State: OK}, Unwell: unwell}) // without a Runner, nobody needs it
}

// DescribeProgress returns which task a run is at, from payloads of its journal; "" if they name no task.
func DescribeProgress(payloads ...json.RawMessage) string {
	for _, payload := range slices.Backward(payloads) {
		var line struct{ T, Task, Host string }
		switch err := json.Unmarshal(payload, &line); {
		case err != nil:
		case line.T == "intent":
			return line.Task + prose.OnHost(line.Host)
		case line.T == "done":
			return "after " + line.Task
		}
	}
	return ""
}
