package fleet

import (
	"slices"
	"time"
)

// Event is a change of a fleet run. It has an outcome of a cluster, a decision, or Stop.
type Event struct {
	At       time.Time `json:"at"`
	Cluster  string    `json:"cluster,omitempty"`
	Outcome  *Outcome  `json:"outcome,omitempty"`
	Decision *Decision `json:"decision,omitempty"`
	Stop     bool      `json:"stop,omitempty"`
}

// Decision is how a person resumes or aborts a fleet run that is not running.
type Decision struct {
	By string `json:"by"`
	// Resumes protects against two people who resume after the same failure: the second would approve the
	// pause that follows. It is Fleet.Resumes as the person saw it. The decision is refused if that has changed.
	Resumes int      `json:"resumes"`
	Skip    []string `json:"skip,omitempty"`   // clusters that are left as they are
	Abort   []string `json:"abort,omitempty"`  // clusters whose runs are aborted
	Closes  bool     `json:"closes,omitempty"` // abort the whole fleet run
	Anew    []string `json:"anew,omitempty"`   // clusters that get a new run
	Accepts Accepts  `json:"accepts,omitzero"`
	Digest  string   `json:"digest"` // the new Spec.Digest
}

// Begin returns the event that marks the cluster as running.
func (c *Cluster) Begin(now time.Time) Event {
	return Event{At: now, Cluster: c.Name, Outcome: &Outcome{State: Running, Run: c.Run}}
}

// Apply changes the fleet run by an event.
func (f *Fleet) Apply(e Event) {
	f.IsStopped = f.IsStopped || e.Stop
	if e.Decision != nil {
		f.applyDecision(e.Decision)
	}
	at := slices.IndexFunc(f.Clusters, func(c Cluster) bool { return c.Name == e.Cluster })
	if at < 0 || e.Outcome == nil {
		return
	}
	c := &f.Clusters[at]
	if c.State == Waiting && e.Outcome.State == Running {
		c.Began, c.Ended = e.At, time.Time{}
	}
	c.Outcome = *e.Outcome
	if c.State != Running {
		c.Ended = e.At
	}
}

func (f *Fleet) applyDecision(d *Decision) {
	if f.State() == Paused && !d.Closes {
		f.ApprovedBy = d.By
	}
	f.Resumes++
	f.IsStopped, f.Digest = false, d.Digest
	f.IsAborted = f.IsAborted || d.Closes
	for i := range f.Clusters {
		c := &f.Clusters[i]
		if c.State.IsFinal() {
			continue
		}
		c.Abort = f.IsAborted || slices.Contains(d.Abort, c.Name)
		if slices.Contains(d.Skip, c.Name) || c.Abort && c.Run == "" {
			c.State, c.Note = Skipped, "left out by "+d.By
			continue
		}
		if slices.Contains(d.Anew, c.Name) && !c.Abort {
			c.Run = ""
		}
		c.Outcome = Outcome{State: Waiting, Run: c.Run}
		if c.Run != "" {
			c.Accepts = d.Accepts
		}
	}
}

// Clone returns a copy that later events do not change.
func (f *Fleet) Clone() *Fleet {
	clone := *f
	clone.Clusters = slices.Clone(f.Clusters)
	return &clone
}
