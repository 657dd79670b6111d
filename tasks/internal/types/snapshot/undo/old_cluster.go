package undo

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// OldClusterType is the part of CheckType that a continued rollback has to repeat. The other results of CheckType
// describe the hosts before the rollback, so a resumed run has to keep them.
func OldClusterType() *engine.Type {
	return engine.Define(engine.Spec[oldClusterArgs, oldClusterResults, oldClusterResults]{
		Name: "etcd_old_cluster_check",
		Doc: "Finds out whether somebody has started the cluster that a restore has replaced, and whether a rollback may stop it. " +
			"Unlike etcd_restore_check, it is read again when a run is resumed or aborted.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Volatile: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.5},
		Check:   func(a oldClusterArgs) error { return checkRunID(a.Run) },
		Observe: observeOldCluster, Plan: planOldCluster,
		Report: func(_ oldClusterArgs, r oldClusterResults) oldClusterResults { return r },
	})
}

type oldClusterArgs struct {
	Run  string   `play:"run,required,nosecret" doc:"The ID of the run that has made the restore, or its beginning or end."`
	Lost []string `play:"lost" doc:"Names of hosts that are permanently lost." default:"none"`
}

type oldClusterResults struct {
	Problems []string `play:"problems" doc:"Why a rollback must not stop the old cluster. Empty if that cluster does not run, or has kept the members of the swapped hosts."`
	Instead  string   `play:"instead" doc:"What to do if the old cluster has removed such a member. Otherwise empty."`
}

func observeOldCluster(ctx context.Context, l engine.Look, a oldClusterArgs) (oldClusterResults, error) {
	run, err := completeRunID(ctx, l, a.Run, a.Lost)
	if err != nil {
		return oldClusterResults{}, err
	}
	l.Cluster.ID = "" // either cluster may answer
	hosts, err := readRestoredHosts(ctx, l, run, a.Lost)
	if err != nil {
		return oldClusterResults{}, err
	}
	var r undoCheckResults
	old := hosts.surveyOldCluster(ctx, l)
	hosts.judgeOldCluster(&old, run, &r)
	return oldClusterResults{Problems: r.Problems, Instead: r.Instead}, nil
}

func planOldCluster(p engine.Planning, _ oldClusterArgs, r oldClusterResults) (engine.Planned, oldClusterResults) {
	planned := engine.Planned{Summary: "whether the old cluster runs again"}
	plans.AddDetails(&planned, "problem", r.Problems)
	return planned, r
}
