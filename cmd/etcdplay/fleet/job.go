package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Job is the work on one cluster. It is done by a process of its own, etcdplay fleet job, so that a
// crash or a hang concerns no other cluster.
type Job struct {
	Spec    Spec    `json:"spec"`
	Cluster string  `json:"cluster"`
	Files   Files   `json:"files"`
	Run     string  `json:"run,omitempty"` // that is continued; "" for none
	Abort   bool    `json:"abort,omitempty"`
	Accepts Accepts `json:"accepts,omitzero"`
	// IsTakenOver means that no person has seen how the run stands: if it has failed, it stays so.
	IsTakenOver bool `json:"taken_over,omitempty"`

	// Runner sets these.
	Identity   engine.Identity `json:"identity,omitzero"` // of a new run
	Release    string          `json:"release,omitempty"`
	IsMirrored bool            `json:"mirrored,omitempty"`
}

// NewJob returns the work on a cluster.
func (f *Fleet) NewJob(c *Cluster, in Inputs) Job {
	files := Files{}
	maps.Copy(files, in.Playbook)
	maps.Copy(files, in.Clusters[c.Name])
	return Job{Spec: f.Spec, Cluster: c.Name, Files: files, Run: c.Run, Abort: c.Abort, Accepts: c.Accepts}
}

// Patience is how long a worker or its store may be silent before the run belongs to another worker.
// Beat is how often a worker shows that it lives.
const (
	Patience = 15 * time.Second
	Beat     = 2 * time.Second
)

// The process reads its Job from stdin, and after it the words below, all as JSON. It writes reports to
// descriptor 3.
const (
	wordAlive  = "alive"
	wordStored = "stored" // the last payload
)

// report has a payload of the journal or, at the end, the outcome.
type report struct {
	Payload []byte   `json:"payload,omitempty"`
	Outcome *Outcome `json:"outcome,omitempty"`
	// MayRetry is set for a failure that no person has to judge.
	MayRetry bool `json:"may_retry,omitempty"`
}

// Link is the connection of a job's process to the Runner that has started it.
type Link struct {
	Job
	// Owned ends when a mirrored run may be another worker's. The process has to stop then: its lease on
	// the hosts keeps the other one waiting.
	Owned context.Context

	reports *json.Encoder
	stored  chan struct{}
}

// OpenLink reads the job.
func OpenLink(stdin io.Reader, reports io.Writer) (*Link, error) {
	l := &Link{Owned: context.Background(), reports: json.NewEncoder(reports), stored: make(chan struct{}, 1)}
	words := json.NewDecoder(stdin)
	if err := words.Decode(&l.Job); err != nil {
		return nil, fmt.Errorf("reading the job: %w", err)
	}
	if !l.IsMirrored {
		return l, nil // it finishes its run even if the Runner dies, which is best for the cluster
	}
	var lose context.CancelCauseFunc
	l.Owned, lose = context.WithCancelCause(l.Owned)
	go func() {
		silent := time.AfterFunc(Patience, func() { lose(errors.New("its worker does not respond")) })
		for word := ""; words.Decode(&word) == nil; silent.Reset(Patience) {
			if word == wordStored {
				l.stored <- struct{}{}
			}
		}
		lose(errors.New("its worker has ended, or no longer has the run"))
	}()
	return l, nil
}

// Mirror returns once the worker's store has a payload of the journal. It must not be called again after
// an error.
func (l *Link) Mirror(payload []byte) error {
	// A frozen worker reads nothing. One that has ended makes the write fail, and ends Owned.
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

// DescribeProgress returns what a run does, by the last of these payloads that says so; "" if none does.
func DescribeProgress(payloads ...json.RawMessage) string {
	for i := len(payloads) - 1; i >= 0; i-- {
		var line struct{ T, Task, Host string }
		switch err := json.Unmarshal(payloads[i], &line); {
		case err != nil:
		case line.T == "intent" && line.Host != "":
			return line.Task + " on " + line.Host
		case line.T == "intent":
			return line.Task
		case line.T == "done":
			return "after " + line.Task
		}
	}
	return ""
}
