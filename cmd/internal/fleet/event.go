package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// Event is a change of a fleet run. It has an outcome of a cluster, a decision, a passage, or Stop.
type Event struct {
	At       time.Time `json:"at"`
	Cluster  string    `json:"cluster,omitempty"`
	Outcome  *Outcome  `json:"outcome,omitempty"`
	Decision *Decision `json:"decision,omitempty"`
	Passage  *Passage  `json:"passage,omitempty"`
	Stop     bool      `json:"stop,omitempty"`
	Why      string    `json:"why,omitempty"` // with Stop, if no person has asked for it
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
	// Values has the new Cluster.Values, and Broken why the files of a cluster cannot be used; both by cluster.
	Values map[string]string `json:"values,omitempty"`
	Broken map[string]string `json:"broken,omitempty"`
}

// Begin returns the event that marks the cluster as running.
func (c *Cluster) Begin(now time.Time) Event {
	return Event{At: now, Cluster: c.Name, Outcome: &Outcome{State: Running, Run: c.Run}}
}

// FailUnbegun marks a cluster as failed because its files cannot be used.
func (c *Cluster) FailUnbegun(why string) {
	c.Outcome = Outcome{State: Failed, Run: c.Run, Exit: runs.ExitInput, Note: why}
	c.Began, c.Ended = time.Time{}, time.Time{}
}

// Apply changes the fleet run by an event.
func (f *Fleet) Apply(e Event) {
	f.IsStopped, f.Why = f.IsStopped || e.Stop, cmp.Or(e.Why, f.Why)
	if e.Passage != nil {
		f.applyPassage(e.Passage)
	}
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
	f.IsStopped, f.Why, f.Digest = false, "", d.Digest
	f.IsAborted = f.IsAborted || d.Closes
	for i := range f.Clusters {
		c := &f.Clusters[i]
		if c.State.IsFinal() {
			continue
		}
		c.Abort = f.IsAborted || slices.Contains(d.Abort, c.Name)
		wasUnwell := c.IsUnwell
		c.IsUnwell, c.Values = false, cmp.Or(d.Values[c.Name], c.Values)
		if slices.Contains(d.Skip, c.Name) || c.Abort && (c.Run == "" || wasUnwell) {
			c.State, c.Note = Skipped, "skipped by "+d.By
			continue
		}
		if slices.Contains(d.Anew, c.Name) && !c.Abort {
			c.Run = ""
		} else if wasUnwell { // the gate checks it again
			c.State, c.Exit, c.Note = OK, 0, ""
			continue
		}
		if why, isBroken := d.Broken[c.Name]; isBroken {
			c.FailUnbegun(why)
			continue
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
