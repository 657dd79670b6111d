package restore

import (
	"cmp"
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Access decides who can log in to a restored cluster.
func Access() *engine.Type {
	return engine.Define(engine.Spec[accessArgs, accessState, accounts.Results]{
		Name: "etcd_restore_access",
		Doc: "Decides how a snapshot's users are corrected, so that the restored cluster admits the inventory's credentials, and is as " +
			"closed as the inventory and the old cluster are. Pass the results users_from and set_login to etcd_snapshot_restore, " +
			"and ask the question if there is one. The task fails if the restored cluster could not admit the inventory.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.15},
		Observe: observeAccess, Report: reportAccess, Plan: planAccess,
	})
}

type accessArgs struct {
	Accounts *accounts.Summary `play:"accounts,nosecret" doc:"The result of etcd_snapshot_status." default:"the snapshot is yet to be taken of the old cluster"`
	OldHosts []string          `play:"old_hosts,nosecret" doc:"The names of the hosts with an intact database of the old cluster. The one with the most recent users counts." default:"none"`
}

type accessState struct {
	accounts.Decision
	Present accounts.Present `json:"present"`
}

func observeAccess(ctx context.Context, l engine.Look, a accessArgs) (s accessState, err error) {
	if _, err := credential.Password(l.Cluster.Auth); err != nil {
		return s, err
	}
	if s.Present, err = accounts.ReadPresent(ctx, l, a.OldHosts); err != nil {
		return s, err
	}
	old := s.Present.Summary
	if snapshot := cmp.Or(a.Accounts, old); snapshot != nil {
		s.Decision = accounts.Restore().Decide(l.Cluster.Auth.Username, *snapshot, old)
	}
	if s.Refusal != "" {
		return s, errors.New(s.Refusal)
	}
	return s, nil
}

func reportAccess(_ accessArgs, s accessState) accounts.Results { return s.Report(s.Present.Host) }

func planAccess(p engine.Planning, a accessArgs, s accessState) (engine.Planned, accounts.Results) {
	planned := engine.Planned{Summary: "who can log in afterwards", Evidence: p.Observed && len(s.Present.Unread) > 0}
	plans.AddDetails(&planned, "note", s.Present.Unread)
	return planned, reportAccess(a, s)
}
