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

// Decision is a person's wish to go on with a fleet run that is not running.
type Decision struct {
	By string `json:"by"`
	// Resumes is that of the fleet run that the person has seen. So of two who resume after one failure,
	// the second does not approve the pause that follows.
	Resumes int      `json:"resumes"`
	Skip    []string `json:"skip,omitempty"`   // clusters that are left as they are
	Abort   []string `json:"abort,omitempty"`  // clusters whose runs are closed
	Closes  bool     `json:"closes,omitempty"` // the same for all
	Anew    []string `json:"anew,omitempty"`   // clusters that get a new run
	Accepts Accepts  `json:"accepts,omitzero"`
	Digest  string   `json:"digest"` // as in Spec, from now on
}

// Begin returns the event that the work on a cluster begins.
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
	if c.Outcome = *e.Outcome; c.State != Running {
		c.Ended = e.At
	}
}

func (f *Fleet) applyDecision(d *Decision) {
	if f.State() == Paused && !d.Closes {
		f.ApprovedBy = d.By
	}
	f.Resumes++
	f.IsStopped, f.IsAborted, f.Digest = false, f.IsAborted || d.Closes, d.Digest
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
		if c.Outcome = (Outcome{State: Waiting, Run: c.Run}); c.Run != "" {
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
