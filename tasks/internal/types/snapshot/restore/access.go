package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Access decides who can log in to a restored cluster.
func Access() *engine.Type {
	return engine.Define(engine.Spec[accessArgs, accessState, accessResults]{
		Name: "etcd_restore_access",
		Doc: "Decides how a snapshot's users are corrected, so that the restored cluster admits the inventory's credentials, and is as " +
			"closed as the inventory and the old cluster are. Pass the results users_from and set_login to etcd_snapshot_restore, " +
			"and ask the question if there is one. The task fails if the restored cluster could not admit the inventory.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: progress.DataTimeout, Usual: engine.Usual{Seconds: 0.15},
		Observe: observeAccess, Report: reportAccess, Plan: planAccess,
	})
}

type accessArgs struct {
	AuthEnabled  *bool    `play:"auth_enabled" doc:"The result of etcd_snapshot_status." default:"the snapshot is yet to be taken of the old cluster"`
	UserNames    []string `play:"user_names,nosecret" doc:"The result of etcd_snapshot_status." default:"none"`
	LoginProblem string   `play:"login_problem,nosecret" doc:"The result of etcd_snapshot_status." default:"none"`

	OldHosts map[string]int64 `play:"old_hosts" doc:"For each host with an intact database of the old cluster, the last index of its WAL. The most recent database that can be read counts." default:"none"`
}

type accessResults struct {
	UsersFrom *string  `play:"users_from" doc:"The host whose present users and roles replace those of the snapshot; null if those stay."`
	SetLogin  bool     `play:"set_login" doc:"Whether the inventory's user and password have to be written into the restored data."`
	Changes   []string `play:"changes" doc:"Clauses for a summary: what is corrected, and which users return or vanish."`
	Question  string   `play:"question" doc:"The message for a task of type confirm, if applications may lose their access or the cluster stays open; else empty."`
	Typed     string   `play:"typed" doc:"The text to type for that question; empty without one."`
}

type accessState struct {
	accounts.Decision
	OldHost string   `json:"old_host,omitempty"`
	Unread  []string `json:"unread,omitempty"` // why hosts were passed over
}

func observeAccess(ctx context.Context, l engine.Look, a accessArgs) (s accessState, err error) {
	if _, err := credential.Password(l.Cluster.Auth); err != nil {
		return s, err
	}
	var old *accounts.Summary
	newestFirst := func(x, y string) int { return cmp.Or(cmp.Compare(a.OldHosts[y], a.OldHosts[x]), cmp.Compare(x, y)) }
	for _, host := range slices.SortedFunc(maps.Keys(a.OldHosts), newestFirst) {
		found, err := accounts.ReadOnce(ctx, l, host)
		if errors.Is(err, engine.ErrImagined) || ctx.Err() != nil {
			return s, err
		}
		if err == nil {
			old, s.OldHost = new(accounts.Summarize(l.Cluster, found)), host
			break
		}
		s.Unread = append(s.Unread, fmt.Sprintf("the users on %s cannot be read: %s", host, prose.OneLine(err.Error())))
	}
	switch {
	case a.AuthEnabled != nil:
		s.Decision = accounts.Decide(l.Cluster.Auth.Username, accounts.Summary{IsEnabled: *a.AuthEnabled, Users: a.UserNames, LoginProblem: a.LoginProblem}, old)
	case old != nil:
		s.Decision = accounts.Decide(l.Cluster.Auth.Username, *old, old)
	}
	if s.Refusal != "" {
		return s, errors.New(s.Refusal)
	}
	return s, nil
}

func reportAccess(_ accessArgs, s accessState) accessResults {
	r := accessResults{SetLogin: s.SetsLogin, Changes: append([]string{}, s.Changes...), Question: s.Question, Typed: s.Typed}
	if s.TakesOldUsers {
		r.UsersFrom = &s.OldHost
	}
	return r
}

func planAccess(p engine.Planning, a accessArgs, s accessState) (engine.Planned, accessResults) {
	planned := engine.Planned{Summary: "who can log in afterwards", Evidence: p.Observed && len(s.Unread) > 0}
	plans.AddDetails(&planned, "note", s.Unread)
	return planned, reportAccess(a, s)
}
