package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Gate is what has to happen before a wave begins: first a wait, then a check of the clusters that are done.
type Gate struct {
	Wave    int
	Until   time.Time      // the end of the wait
	Serving map[string]int // of the clusters to check, see Outcome; may be empty
}

// Passage is the result of a Gate. The wave begins if no cluster is unwell.
type Passage struct {
	Wave   int               `json:"wave"`
	Unwell map[string]string `json:"unwell,omitempty"` // what is wrong, by cluster
}

// NextGate returns the gate that alone keeps the next cluster from beginning; nil if there is none.
func (f *Fleet) NextGate() *Gate {
	if next := f.findNext(); next != nil {
		return f.findGate(next)
	}
	return nil
}

func (f *Fleet) findGate(next *Cluster) *Gate {
	if next.Wave <= f.Cleared || next.Abort || f.Dry {
		return nil
	}
	g := &Gate{Wave: next.Wave, Serving: map[string]int{}}
	for _, c := range f.Clusters {
		if c.Wave >= next.Wave {
			break
		}
		if end := c.Ended.Add(f.Between); f.Between > 0 && !c.Ended.IsZero() && end.After(g.Until) {
			g.Until = end
		}
		if f.isRechecked(c) {
			g.Serving[c.Name] = c.Serving
		}
	}
	if g.Until.IsZero() && len(g.Serving) == 0 {
		return nil
	}
	return g
}

// isRechecked reports whether later gates check the cluster. One that never answered cannot get worse.
func (f *Fleet) isRechecked(c Cluster) bool { return f.Recheck && c.State == OK && c.Serving > 0 }

// NeedsFiles reports whether a run or a gate may still read the files of the cluster.
func (f *Fleet) NeedsFiles(c Cluster) bool {
	return !c.State.IsFinal() || f.isRechecked(c) && !f.IsAborted && f.Cleared < f.Clusters[len(f.Clusters)-1].Wave
}

func (f *Fleet) applyPassage(p *Passage) {
	if len(p.Unwell) == 0 {
		f.Cleared = p.Wave
	}
	for i := range f.Clusters {
		if c := &f.Clusters[i]; p.Unwell[c.Name] != "" {
			c.State, c.Exit, c.IsUnwell = Failed, runs.ExitFailed, true
			c.Note = fmt.Sprintf("its run has succeeded, but before wave %d %s", p.Wave, p.Unwell[c.Name])
		}
	}
}

// AddBaseline sets Serving and ClusterID from a run that has succeeded. They stay zero if the cluster has
// never answered.
func (o *Outcome) AddBaseline(r *runs.Record) {
	if plan, _ := planfile.OfRun(r); plan != nil { // without it, the journal has to do
		o.Serving, o.ClusterID = plan.Plan.Cluster.Budget.Healthy, plan.Plan.Cluster.ID
	}
	for _, b := range r.Budgets {
		o.Serving = max(o.Serving, b.Healthy)
	}
}

// NewRecheck returns the job that checks the clusters of a gate.
func (f *Fleet) NewRecheck(g *Gate, in Inputs) Job {
	job := Job{Spec: f.Spec, Cluster: ownLog, Recheck: map[string]Done{}}
	for _, c := range f.Clusters {
		if serving, has := g.Serving[c.Name]; has {
			job.Recheck[c.Name] = Done{Serving: serving, ClusterID: c.ClusterID, Files: in.Clusters[c.Name]}
		}
	}
	return job
}

// Done is a cluster in a job that checks it again.
type Done struct {
	Serving   int    `json:"serving"`
	ClusterID string `json:"cluster_id,omitempty"`
	Files     Files  `json:"files"`
}

// Recheck does a job of NewRecheck, and returns what is wrong with some of its clusters. It compares each cluster with
// itself, by ID, serving voters and alarms. All findings of check would hold a wave for an old backup, or for a member
// that was down before.
func (r *Runner) Recheck(ctx context.Context, job Job) (unwell map[string]string) {
	if len(job.Recheck) == 0 {
		return nil
	}
	last, err := r.runAside(ctx, job)
	if err != nil {
		return job.BlameFirst(err)
	}
	return last.Unwell
}

// BlameFirst returns the result of a job of NewRecheck that could not be done. One cluster holds the next wave.
func (job Job) BlameFirst(err error) (unwell map[string]string) {
	return map[string]string{slices.Min(slices.Collect(maps.Keys(job.Recheck))): "it could not be checked: " + err.Error()}
}
