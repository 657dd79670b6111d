package defrag

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// Done measures what the defragmentation of a stopped member has cost and freed.
func Done() *engine.Type {
	return engine.Define(engine.Spec[doneArgs, doneResults, doneResults]{
		Name: "etcd_defragment_done",
		Doc: "Reads how long a member was stopped for etcd_defragment_file, and how much smaller its database is, once it serves again. " +
			"Under kubeadm, it then waits until the node's API server is ready, so that the next member does not take a second one away.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Timeout: 3 * time.Minute, Usual: engine.Usual{Seconds: 0.1},
		Check: checkDone, Observe: observeDone,
		Plan: func(engine.Planning, doneArgs, doneResults) (engine.Planned, doneResults) {
			return engine.Planned{Summary: "how long the member was stopped, and the size of its database"}, doneResults{}
		},
		Report: func(_ doneArgs, r doneResults) doneResults { return r },
	})
}

type doneArgs struct {
	Since         string `play:"since,required,nosecret" doc:"When the member was stopped, from a task of type clock."`
	SizeBefore    int64  `play:"size_before,required" doc:"The size of its database before, in bytes, from etcd_defragment_check."`
	AllowDowntime bool   `play:"allow_downtime" default:"false" doc:"Do not wait for the API server."`
}

type doneResults struct {
	Pause string `play:"pause" doc:"How long the member did not serve, in whole seconds, such as \"24s\"."`
	Freed int64  `play:"freed" doc:"How much smaller its database is now, in bytes. That may be nothing if the member has missed so many writes that the leader has sent its own database."`
}

func checkDone(a doneArgs) error {
	if _, err := time.Parse(time.RFC3339, a.Since); err != nil {
		return &engine.ArgError{Arg: "since", Text: fmt.Sprintf("%q is not a time. Use the result now of a task of type clock.", a.Since)}
	}
	return nil
}

func observeDone(ctx context.Context, l engine.Look, a doneArgs) (doneResults, error) {
	since, _ := time.Parse(time.RFC3339, a.Since) // see checkDone
	pause := max(time.Since(since).Truncate(time.Second), time.Second)
	host := l.Host.Name()
	c := survey.Cluster(ctx, l, l.Cluster.Endpoints)
	m := c.OnHost(host)
	if m == nil || m.Size == 0 {
		return doneResults{}, fmt.Errorf("no member on %s reports the size of its database", host)
	}
	r := doneResults{Pause: pause.String(), Freed: max(a.SizeBefore-m.Size, 0)}
	if a.AllowDowntime {
		return r, nil
	}
	if err := etcdunit.RunnerOf(l.Cluster.Unit).AwaitDependents(ctx, l.Host); err != nil {
		return r, fmt.Errorf("etcd runs on %s, but %w. To continue without waiting for that, use allow_downtime", host, err)
	}
	return r, nil
}
