package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// RunFacts is a run on the cluster, as this machine has recorded it.
type RunFacts struct {
	ID, Playbook string
	Going        bool // a process works on it
	Open         bool // it has stopped, and can be resumed
	Succeeded    bool
	Rejoins      bool   // it has removed members only so that their hosts can join again
	By           string // run, process and user, if it was found at work by its lock or lease
	ClusterID    string
	PeerURLs     []string // of the voters after its last task
}

// RecentRuns is the runs of this machine that are at work or were interrupted, of all clusters.
type RecentRuns struct {
	going       []string
	interrupted map[string]*runs.Record
}

// ReadRecentRuns reads them from a state folder, which may be "".
func ReadRecentRuns(stateDir string) *RecentRuns {
	if stateDir == "" {
		return &RecentRuns{}
	}
	going, _ := runs.FindGoing(stateDir) // a folder that cannot be read shows no runs
	return &RecentRuns{going, runs.FindAllInterrupted(stateDir)}
}

// mayHave reports whether the cluster has a recent run; true if r is nil.
func (r *RecentRuns) mayHave(cluster string) bool {
	if r == nil {
		return true
	}
	_, has := r.interrupted[cluster]
	return has
}

// readRuns returns the runs that are at work on the cluster, the last one if it was interrupted, and those
// that have masked a unit or restored data.
func readRuns(l engine.Look, hosts []HostFacts, working *runs.Holder, recent *RecentRuns) (found []RunFacts) {
	if working != nil {
		found = append(found, RunFacts{ID: working.RunID, Going: true, By: working.String()})
	}
	if l.StateDir == "" {
		return found
	}
	if recent == nil {
		recent = ReadRecentRuns(l.StateDir)
	}
	ids := slices.Clone(recent.going)
	if r := recent.interrupted[l.Cluster.Name]; r != nil {
		ids = append(ids, r.Identity.ID)
	}
	for _, h := range hosts {
		ids = append(ids, h.HeldBy, h.observation().RestoredBy)
	}
	for _, id := range lists.Without(lists.Union(ids), "") {
		r, err := runs.OpenRun(l.StateDir, id)
		if err != nil || r.Apart || r.Cluster != l.Cluster.Name || working != nil && id == working.RunID {
			continue
		}
		found = append(found, RunFacts{
			ID: id, Playbook: r.Playbook.Name, Going: r.State == runs.RunGoing, Succeeded: r.State == runs.RunOK, ClusterID: r.ClusterID, PeerURLs: r.PeerURLs,
			Open:    slices.Contains([]runs.RunState{runs.RunFailed, runs.RunStopped, runs.RunUnknown, runs.RunRefused}, r.State),
			Rejoins: r.HasTrueVariable("rejoin"),
		})
	}
	return found
}

// findRun returns nil for a run that this machine does not have.
func (j *judge) findRun(id string) *RunFacts {
	return lists.Find(j.Runs, func(r RunFacts) bool { return r.ID == id })
}

// findHolder returns the run that keeps etcd on the host from starting, unless it is known to have ended.
// To start etcd with data that the run has not finished could split the cluster. A restore that has
// stopped later, before the inventory got the new ID, counts too.
func (j *judge) findHolder(h *HostFacts) *RunFacts {
	if run := j.findRun(h.observation().RestoredBy); run != nil && (run.Open || run.Going) && !j.Cluster.Known && !j.isOwnData(h) {
		return run
	}
	if h == nil || h.HeldBy == "" {
		return nil
	}
	switch run := j.findRun(h.HeldBy); {
	case run == nil:
		return &RunFacts{ID: h.HeldBy}
	case run.Open || run.Going:
		return run
	}
	return nil
}

// continueRun returns the remedies for a run that has not ended. Without a quorum it may be in the middle of
// a restore, and only a person gives that up.
func (j *judge) continueRun(run RunFacts) []Remedy {
	remedy := func(verb, cost string) Remedy {
		return Remedy{Verb: verb, Playbook: run.Playbook, RunID: run.ID, Command: advice.Command(verb, run.ID), Cost: cost}
	}
	resume, abort := remedy("resume", "This runs the remaining steps of the run's plan."), remedy("abort", "The run is closed, and its unfinished changes are rolled back as far as possible.")
	switch {
	case run.Going:
		return nil
	case !run.Open:
		resume.Cost = "The run journal is not on this machine. Run the command on the machine where the run was started."
		return []Remedy{resume.leaveToPerson()}
	case !j.hasQuorum():
		return []Remedy{resume, abort.leaveToPerson()}
	}
	return []Remedy{resume, abort}
}

// isOvertaken reports whether only a new cluster can help, and the open run is not making one: that masks all hosts
// before it changes any data. Such a run can be neither resumed nor aborted, since both ask the old cluster.
func (j *judge) isOvertaken(run *RunFacts, s recovery.State) bool {
	return run.Open && j.Client.API != 2 && !j.hasQuorum() && s.SortVoters().AreTooFew() &&
		slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.Evidence != nil && h.HeldBy == "" }) &&
		!slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.observation().RestoredBy == run.ID })
}

// judgeRuns names the runs that may explain the other findings, so it comes after them.
func (j *judge) judgeRuns() {
	level := Note
	if slices.ContainsFunc(j.findings, Finding.IsFault) {
		level = Warning
	}
	for _, run := range j.Runs {
		switch holds := slices.ContainsFunc(j.Hosts, func(h HostFacts) bool {
			holder := j.findHolder(&h)
			return holder != nil && holder.ID == run.ID
		}); {
		case run.Going:
			j.add(level, "run-at-work", wholeCluster, "Another etcdplay process is working on the cluster, and may stop members for a while: "+cmp.Or(run.By, "run "+run.ID+" ("+run.Playbook+")")+".",
				"Wait for it to finish before you change anything.")
		case run.Open && !holds:
			f := j.add(level, "run-open", wholeCluster, fmt.Sprintf("Run %s (%s) was interrupted, so its changes may be half done.", run.ID, run.Playbook), "Resume the run, or abort it.")
			for _, r := range j.continueRun(run) {
				f.offer(r.leaveToPerson())
			}
		}
	}
	for _, left := range j.LeftHooks {
		resume := Remedy{Verb: "resume", RunID: left.RunID, Command: advice.Command("resume", left.RunID), Cost: "This runs the remaining steps of the run's plan."}
		j.add(Warning, "hooks-left", wholeCluster, left.Describe(), "Once the members serve, resume the run to finish these tasks. If you have done their work manually, add --skip-hooks.").offer(resume.leaveToPerson())
	}
}
