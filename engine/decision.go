package engine

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
)

// Decision names something that a task decides and that later tasks rely on, such as a check that a plan leaves to its
// run. A plan has its decisions, and the run journal has those of the run, so they outlast a kill. The plan of a resume
// begins with those of the run journal.
//
// A decision may be missing: the run has no plan, 621338df began it, or the plan did not come to the task. The
// task must then check again, or take the cautious side.
//
// T is stored as JSON, and must hold no secret. Declare a constant, with the prefix of your task types:
//
//	const drainIsAnnounced engine.Decision[bool] = "acme_drain_announced"
type Decision[T any] string

// Get returns what was decided about a subject, such as a host or a member ID. The subject "" is the whole run.
func (d Decision[T]) Get(l Look, subject string) (value T, isDecided bool) {
	all := l.Decisions
	if all == nil {
		return value, false
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if err := json.Unmarshal(all.decided[keyOf(string(d), subject)], &value); err != nil {
		return *new(T), false // it is missing, or another build has stored another type
	}
	return value, true
}

// Set decides about a subject. In a run, a new value is in the run journal when Set returns.
func (d Decision[T]) Set(l Look, subject string, value T) {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(fmt.Sprintf("the decision %s cannot be stored: %v", string(d), err))
	}
	all, key := l.Decisions, keyOf(string(d), subject)
	if all == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if bytes.Equal(all.decided[key], encoded) {
		return
	}
	if all.decided == nil {
		all.decided = Decided{}
	}
	all.decided[key] = encoded
	if all.record != nil {
		all.record(Decided{key: encoded})
	}
}

// Transient is a Decision that is never stored, such as the content that a plan expects a file to get. It ends with its
// plan, or with the process of its run. So it may hold a secret, and a run does not get those of its plan.
type Transient[T any] string

// Get returns the value for a subject.
func (t Transient[T]) Get(l Look, subject string) (value T, isSet bool) {
	if l.Decisions != nil {
		found, _ := l.Decisions.transient.Load(keyOf(string(t), subject))
		value, isSet = found.(T)
	}
	return value, isSet
}

// Set replaces the value for a subject.
func (t Transient[T]) Set(l Look, subject string, value T) {
	if l.Decisions != nil {
		l.Decisions.transient.Store(keyOf(string(t), subject), value)
	}
}

// Decided is the stored form of decisions. Its keys are NAME, or NAME/SUBJECT.
type Decided map[string]json.RawMessage

func keyOf(name, subject string) string {
	if subject == "" {
		return name
	}
	return name + "/" + subject
}

// Decisions holds what the tasks of one plan or one run have decided. Tasks reach it through Decision and Transient. The
// zero Decisions is ready for use by several goroutines.
type Decisions struct {
	transient sync.Map

	mu      sync.Mutex
	decided Decided
	record  func(changed Decided)
}

// Continue begins with the decisions of a plan or a run journal. record gets each later change, in order; it may be nil.
func (d *Decisions) Continue(from Decided, record func(changed Decided)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.decided, d.record = maps.Clone(from), record
}

// List returns the decisions so far.
func (d *Decisions) List() Decided {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.decided)
}
