package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// CheckType finds out whether a restore can be undone.
func CheckType() *engine.Type {
	return engine.Define(engine.Spec[undoCheckArgs, undoCheckResults, undoCheckResults]{
		Name: "etcd_restore_check",
		Doc: "Finds out how far a restore has progressed on the hosts of all members, and whether it can be undone. It reads the restore " +
			"points, and every WAL entry of the new data. Changes of keys, users and roles, and new leases, count as writes. " +
			"Authentication requests, compactions and the end of a lease do not. The answer is final only while all members are stopped and masked.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.75},
		Check:   func(a undoCheckArgs) error { return checkRunID(a.Run) },
		Observe: observeUndoCheck, Plan: planUndoCheck,
		Report: func(_ undoCheckArgs, r undoCheckResults) undoCheckResults { return r },
	})
}

type undoCheckArgs struct {
	Run        string   `play:"run,required,nosecret" doc:"The ID of the run that has made the restore, or its beginning or end."`
	Lost       []string `play:"lost" doc:"Names of hosts that are permanently lost." default:"none"`
	ClientURLs []string `play:"client_urls,url" doc:"The client URLs of all members once the restore is complete." default:"none: formed is false"`
	Endpoints  []string `play:"endpoints,url" doc:"Further client URLs of the restored cluster, as during a quarantine." default:"none"`

	KeepRevision bool `play:"keep_revision" doc:"Do not rebuild the old data, even if clients may have used the restored cluster." default:"false"`
}

type undoCheckResults struct {
	Replaced  bool     `play:"replaced" doc:"Whether there is anything to undo: data was swapped, or the old cluster is still stopped. False if the old cluster has removed the swapped members, and is healthy."`
	Formed    bool     `play:"formed" doc:"Whether voters of the restored cluster serve at all client_urls."`
	LockedOut bool     `play:"locked_out" doc:"Whether all restored members run and have had a leader, but refuse the inventory's credentials."`
	Problems  []string `play:"problems" doc:"Why the old cluster cannot be brought back, such as a host that does not answer."`
	Writes    []string `play:"writes" doc:"For each host, the evidence that clients have written to the restored cluster, or why that cannot be ruled out."`
	Instead   string   `play:"instead" doc:"If a later job keeps the old cluster from returning: what to do instead, such as restoring its data into the present one. Otherwise empty."`
	Running   []string `play:"running" doc:"The hosts on which etcd runs now."`
	Unmasked  []string `play:"unmasked" doc:"The hosts on which etcd is not masked now."`

	Rebuilt     []string `play:"rebuilt" doc:"The hosts whose old data has to be rebuilt with a higher revision, because clients may have used the restored cluster. Empty if it had no quorum, or was in quarantine."`
	RebuiltFrom string   `play:"rebuilt_from" doc:"The host with the most recent old data; empty if nothing is rebuilt."`
	RaiseTo     int64    `play:"raise_to" doc:"A revision and raft index above all that the old and the restored cluster have used; 0 if nothing is rebuilt. It is final only while all members are stopped."`
	accounts.Results

	ClusterID string `play:"cluster_id" doc:"The ID of the restored cluster, hex; empty if none of its WALs was read."`
	Term      uint64 `play:"term" doc:"The raft term of the last entry that was checked for writes."`
	Index     uint64 `play:"index" doc:"The index of that entry."`

	OldClusterID string   `play:"old_cluster_id" doc:"The ID of the old cluster, hex; empty if no restore point was read."`
	OldToken     string   `play:"token" doc:"The token that the inventory had for the old cluster; empty if it is not known."` // the run journal would withhold "old_token" as a secret
	OldRevision  int64    `play:"old_revision" doc:"The revision of the old cluster shortly before it was stopped."`
	OldUnmasked  []string `play:"old_unmasked" doc:"The hosts on which etcd was not masked before the restore."`
	OldRunning   []string `play:"old_running" doc:"The hosts on which etcd ran before the restore."`
	OldServing   []string `play:"old_serving" doc:"The hosts whose members served before the restore."`
}

var runIDForm = lazyregexp.New(`^[0-9A-Za-z-]+$`)

// checkRunID refuses a text that cannot be part of a file name.
func checkRunID(run string) error {
	if !runIDForm.MatchString(run) {
		return &engine.ArgError{Arg: "run", Text: fmt.Sprintf("%q is not the ID of a run. %s lists them.", run, advice.Inline("runs"))}
	}
	return nil
}

func observeUndoCheck(ctx context.Context, l engine.Look, a undoCheckArgs) (_ undoCheckResults, err error) {
	if a.Run, err = completeRunID(ctx, l, a.Run, a.Lost); err != nil {
		return undoCheckResults{}, err
	}
	l.Cluster.ID = "" // either cluster may answer
	cluster := survey.Cluster(ctx, l, lists.Union(oldhosts.EndpointsWithout(l.Cluster, a.Lost), a.Endpoints))
	hosts, err := readRestoredHosts(ctx, l, a.Run, a.Lost)
	if err != nil {
		return undoCheckResults{}, err
	}
	r := undoCheckResults{
		Replaced:    hosts.isReplaced(&cluster),
		Formed:      hosts.hasFormed(&cluster, a.ClientURLs),
		LockedOut:   cluster.Refused && hosts.haveElected(),
		Problems:    hosts.listObstacles(),
		Writes:      hosts.listWrites(),
		OldRevision: hosts.findOldRevision(),
		Running:     hosts.names(func(h restoredHost) bool { return h.Running && !h.Failing }),
		Unmasked:    hosts.names(func(h restoredHost) bool { return !h.Masked }),
		OldUnmasked: hosts.names(func(h restoredHost) bool { return !h.point.Masked || h.point.Running }),
		OldRunning:  hosts.names(func(h restoredHost) bool { return h.point.Running }),
		OldServing:  hosts.names(func(h restoredHost) bool { return h.point.Serving }),
	}
	for _, h := range hosts {
		r.OldClusterID = cmp.Or(r.OldClusterID, h.point.ClusterID)
		r.OldToken = cmp.Or(r.OldToken, h.point.Token)
		if h.usage != nil && h.usage.End.IsAfter(world.WALEnd{Term: r.Term, Index: r.Index}) {
			r.ClusterID, r.Term, r.Index = h.owner, h.usage.End.Term, h.usage.End.Index
		}
	}
	old := hosts.surveyOldCluster(ctx, l)
	if isSuperseded := hosts.judgeOldCluster(&old, a.Run, &r); isSuperseded {
		return r, nil
	}
	if r.Replaced && len(r.Problems) == 0 {
		if err := hosts.chooseRebuild(ctx, l, a, &r); err != nil {
			return r, err
		}
	}
	if l.RunID == a.Run { // the restored cluster is not complete, so its members say nothing about later jobs
		return r, nil
	}
	change := cmp.Or(hosts.findLaterChange(l.Cluster, &cluster, a), hosts.findOmitted(ctx, l))
	if change != "" {
		r.Problems, r.Instead = []string{change + " since the restore"}, hosts.adviseRestore(ctx, l, a)
	}
	return r, nil
}

func (all restoredHosts) findOldRevision() (revision int64) {
	for _, h := range all {
		revision = max(revision, h.point.Revision)
	}
	return revision
}

// isReplaced reports whether there is anything to undo. It is true if no host can tell.
func (all restoredHosts) isReplaced(c *world.Cluster) bool {
	isSwapped := func(h restoredHost) bool { return h.data.isSwapped() || h.wal.isSwapped() || h.Ours }
	isLeftStopped := func(h restoredHost) bool { return h.point.Running && (h.Masked || (h.data.undone && !h.Running)) }
	switch {
	case slices.ContainsFunc(all, isSwapped):
		return true
	case c.Known && !c.Budget().LacksQuorum():
		return false
	case slices.ContainsFunc(all, isLeftStopped):
		return true
	}
	return !slices.ContainsFunc(all, func(h restoredHost) bool { return h.Looked })
}

// hasFormed reports whether c is the restored cluster, and has a serving voter at each of the URLs.
func (all restoredHosts) hasFormed(c *world.Cluster, urls []string) bool {
	isRestored := slices.ContainsFunc(all, func(h restoredHost) bool { return h.isRestored() && h.marker.ClusterID == c.ID })
	if !c.Known || !isRestored || len(urls) == 0 {
		return false
	}
	for _, m := range c.Members {
		if m.Health == world.Healthy && !m.Learner {
			urls = lists.Without(urls, m.ClientURLs...)
			urls = lists.Without(urls, m.Endpoint)
		}
	}
	return len(urls) == 0
}

// haveElected reports whether every restored member runs, and has heard from a leader.
func (all restoredHosts) haveElected() bool {
	restored := lists.Filter(all, restoredHost.isRestored)
	for _, h := range restored {
		hadLeader := h.usage != nil && h.usage.HadLeader
		if !h.Running || h.Failing || !hadLeader {
			return false
		}
	}
	return len(restored) > 0
}

func planUndoCheck(p engine.Planning, a undoCheckArgs, r undoCheckResults) (engine.Planned, undoCheckResults) {
	planned := engine.Planned{Evidence: p.Observed}
	switch {
	case !p.Observed:
		planned.Summary = "whether the restore can be undone"
	case r.Formed, r.LockedOut:
		planned.Summary = "the restored cluster has formed, so only " + advice.Run("undo-restore", "run="+a.Run) + " returns to the old one"
	case len(r.Problems) > 0:
		planned.Summary = "the restore cannot be undone now"
	case !r.Replaced:
		planned.Summary = "the old data is in place"
	case len(r.Writes) > 0:
		planned.Summary = "undoing the restore may lose writes"
	default:
		planned.Summary = "all hosts answer, and no client has written to the restored cluster"
	}
	if r.RebuiltFrom != "" {
		planned.Unknown = []string{"raise_to"} // it comes from the time
		planned.Details = append(planned.Details, engine.Detail{Name: "most recent old data", Value: r.RebuiltFrom})
	}
	plans.AddDetails(&planned, "problem", r.Problems)
	plans.AddDetails(&planned, "writes", r.Writes)
	return planned, r
}
