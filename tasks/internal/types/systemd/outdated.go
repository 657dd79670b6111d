package systemd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func Outdated() *engine.Type {
	return engine.Define(engine.Spec[struct{}, outdatedState, outdatedResults]{
		Name: "etcd_outdated",
		Doc: "Finds out whether the etcd of a host needs a restart: whether its unit file, a drop-in, an environment file or its configuration file " +
			"is newer than the process, or its settings or binary have changed. Unlike the result changed of the task that wrote a file, " +
			"this is still true in a later run, such as after an abort. It compares modification times, and fails if systemd has not reloaded " +
			"the unit's files, because a restart would then use the old ones. rolling-restart uses it for only_outdated.",
		Example: `task "etcd_outdated" "etcd" {
  on_all = cluster.members
}`,
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Adapts: true, SeesPlan: true, Timeout: time.Minute,
		Usual:   engine.Usual{Seconds: 0.2},
		Observe: observeOutdated, Plan: planOutdated, Report: reportOutdated,
	})
}

type outdatedResults struct {
	Outdated bool     `play:"outdated" doc:"Whether etcd is running, and a restart would bring a change into effect."`
	Reasons  []string `play:"reasons" doc:"What has changed since etcd started, one sentence for each file."`
}

type outdatedState struct {
	reasons []string
}

func observeOutdated(ctx context.Context, l engine.Look, _ struct{}) (s outdatedState, err error) {
	u, err := readUnit(ctx, l.Host, l.Cluster.Unit)
	if err != nil || stateOf(u).phase() != running {
		return s, err
	}
	if u.NeedDaemonReload && etcdunit.TraitsOf(l.Cluster.Unit).IsUnit {
		return s, fmt.Errorf("the files of %s have changed, but systemd has not reloaded them, so a restart would use the old ones. "+
			"Check the files, and run `systemctl daemon-reload` on %s", l.Cluster.Unit, l.Host.Name())
	}
	if u.Planned {
		return outdatedState{reasons: []string{"the plan changes the files of " + l.Cluster.Unit}}, nil
	}
	start, err := etcdunit.ReadUnmasked(ctx, l.Host, u, l.Cluster.Unit)
	if err != nil {
		return s, err
	}
	s.reasons, err = start.WhyOutdated(ctx, present{l.Host, new(bool)}, u)
	return s, err
}

func reportOutdated(_ struct{}, s outdatedState) outdatedResults {
	return outdatedResults{Outdated: len(s.reasons) > 0, Reasons: s.reasons}
}

func planOutdated(p engine.Planning, a struct{}, s outdatedState) (engine.Planned, outdatedResults) {
	planned := p.World.Hosts[p.Host]
	isOtherProcess := planned != nil && planned.Units[p.Cluster.Unit] != ""
	switch {
	case !p.Observed || isOtherProcess:
		return engine.Planned{Summary: "whether etcd needs a restart", Unknown: []string{"outdated", "reasons"}}, outdatedResults{}
	case len(s.reasons) == 0:
		return engine.Planned{Summary: "etcd needs no restart"}, reportOutdated(a, s)
	}
	summary := "etcd needs a restart: " + strings.Join(s.reasons, "; ")
	return engine.Planned{Summary: summary, Evidence: true, Unknown: []string{"reasons"}}, reportOutdated(a, s)
}
