package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func disarmType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[DisarmArgs, alarmed, DisarmResults]{
		Name: "etcd_disarm",
		Doc: "Disarms the alarms of one kind, so that etcd accepts writes again, including alarms that removed members left behind. " +
			"Refuses as long as their cause remains: a full database, or members with different data.",
		Effect:       engine.Change,
		KeepsMembers: true,
		Where:        engine.Controller,
		Usual:        engine.Usual{Seconds: 0.1},
		Retryable:    true,
		Adapts:       true,
		Timeout:      etcdclient.ChangeTimeout,
		Check:        func(a DisarmArgs) error { return a.CheckAPI() },
		Observe: connect.Observe(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DisarmArgs) (alarmed, error) {
			c, err := surveyKnown(ctx, acc)
			return alarmed{Alarms: alarmsOfKind(c, a.kind())}, err
		}),
		Plan:     plans.Saying("disarm an alarm", planDisarm),
		Precheck: precheckDisarm,
		Apply:    connect.Apply(etcdclient.For, applyDisarm),
		Longer:   etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DisarmArgs, s alarmed) (engine.Settlement, DisarmResults, error) {
			done, err := acc.Watch(ctx, settle, func(ctx context.Context) (bool, error) {
				left, err := listAlarms(ctx, acc, a.kind())
				return len(left) == 0, err
			})
			return plans.Settlement(done, false), s.results(), err
		}),
		Verify: connect.Verify(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DisarmArgs, _ DisarmResults) (bool, error) {
			left, err := listAlarms(ctx, acc, a.kind())
			if err == nil && len(left) > 0 {
				err = etcdclient.StopPolling("etcd has raised the alarm %s again: its cause is still there", a.kind())
			}
			return err == nil, err
		}),
		Advance: func(_, _ string, a DisarmArgs, _ DisarmResults, w *world.World) { w.Disarm(a.kind()) },
	})
}

// DisarmArgs is the arguments of etcd_disarm.
type DisarmArgs struct {
	Kind *string `play:"kind" enum:"NOSPACE CORRUPT" default:"NOSPACE" doc:"The kind of alarm."`
	etcdclient.Reach
}

func (a DisarmArgs) kind() string { return plans.ValueOr(a.Kind, world.NoSpace) }

// DisarmResults is the results of etcd_disarm.
type DisarmResults struct {
	Changed  bool     `play:"changed" doc:"Whether there was such an alarm."`
	Disarmed []string `play:"disarmed" doc:"The alarms that were disarmed, as etcd_health lists them: \"name: NOSPACE\"."`
}

// alarmed is the alarms of one kind, in the form that results have.
type alarmed struct {
	Alarms []string
}

func (s alarmed) results() DisarmResults {
	return DisarmResults{Changed: len(s.Alarms) > 0, Disarmed: s.Alarms}
}

func alarmsOfKind(c world.Cluster, kind string) []string {
	all := lists.Map(lists.Filter(c.Alarms, func(a world.Alarm) bool { return a.Kind == kind }), c.DescribeAlarm)
	slices.Sort(all)
	return all
}

func planDisarm(p engine.Planning, a DisarmArgs, s alarmed) (engine.Planned, DisarmResults) {
	if !p.Observed {
		if p.Unknown["kind"] || !p.World.Cluster.Known {
			return engine.Planned{Needed: true, Summary: "alarms of this kind are disarmed", Unknown: []string{"changed", "disarmed"}}, DisarmResults{}
		}
		s.Alarms = alarmsOfKind(p.World.Cluster, a.kind())
	}
	if len(s.Alarms) == 0 {
		return engine.Planned{Summary: "there is no " + a.kind() + " alarm"}, s.results()
	}
	return engine.Planned{
		Needed: true, Summary: "disarms " + strings.Join(s.Alarms, ", "),
		Action: engine.Action{Do: "disarm the alarm", Whom: a.kind()},
	}, s.results()
}

func applyDisarm(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a DisarmArgs, s alarmed) (DisarmResults, error) {
	if len(s.Alarms) == 0 {
		return s.results(), nil
	}
	c := acc.Survey(ctx)
	if !c.Known {
		return DisarmResults{}, engine.Definite(etcdclient.UnheardError(c))
	}
	check := checkRoom
	if a.kind() == world.Corrupt {
		check = checkEqualData
	}
	if err := check(ctx, acc, c); err != nil {
		return DisarmResults{}, engine.Definite(err)
	}
	err := acc.SendRepeatable(ctx, "disarming the alarm", func(ctx context.Context, cl *clientv3.Client) error {
		left, err := askForAlarms(ctx, cl, a.kind())
		if err != nil {
			return err
		}
		for _, m := range left {
			if _, err := cl.AlarmDisarm(ctx, m); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && !slices.ContainsFunc(c.Alarms, func(other world.Alarm) bool { return other.Kind != a.kind() }) {
		err = proveWrites(ctx, acc)
	}
	return s.results(), err
}

// proveWrites makes sure that etcd accepts writes. It grants a lease and revokes it, which
// changes no key. Like any write, that raises the alarm again if a database is still full.
func proveWrites(ctx context.Context, a *etcdclient.Cluster) error {
	return a.SendRepeatable(ctx, "a write", func(ctx context.Context, c *clientv3.Client) error {
		lease, err := c.Grant(ctx, 1)
		if err != nil {
			return err
		}
		_, err = c.Revoke(ctx, lease.ID)
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return nil // it has expired
		}
		return err
	})
}

// checkRoom refuses if a database is full, because the next write would raise the alarm
// again.
func checkRoom(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) error {
	var full []string
	for _, m := range examine.ReadSpace(ctx, a, c) {
		if m.IsFull() {
			full = append(full, fmt.Sprintf("%s (%s)", m.Name, m.Describe()))
		}
	}
	if len(full) == 0 {
		return nil
	}
	return world.Verdict{Checks: []world.Check{{
		ID:   "has-room",
		Text: "the database has reached its quota on " + strings.Join(full, ", ") + ", so the next write would raise the alarm again",
		Help: "Free up space with " + advice.Run("free-space") + ". If that is not enough, delete keys, or raise the quota: " +
			advice.Run("configure", "set=quota-backend-bytes=8GiB") + ".",
	}}}.Err()
}

// listAlarms reads the alarms of one kind that a quorum agrees on.
func listAlarms(ctx context.Context, a *etcdclient.Cluster, kind string) (all []*clientv3.AlarmMember, err error) {
	err = readAgreed(ctx, a, func(c *etcdclient.Client) error {
		all, err = askForAlarms(c.RequestCtx, c.Client, kind)
		return err
	})
	return all, err
}

func askForAlarms(ctx context.Context, c *clientv3.Client, kind string) (all []*clientv3.AlarmMember, err error) {
	found, err := c.AlarmList(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range found.Alarms {
		if m.Alarm.String() == kind {
			all = append(all, (*clientv3.AlarmMember)(m))
		}
	}
	return all, nil
}

func precheckDisarm(ctx context.Context, l engine.Look, a DisarmArgs, w *world.World) error {
	if a.kind() != world.Corrupt || len(alarmsOfKind(w.Cluster, world.Corrupt)) == 0 {
		return nil
	}
	return announcePause(ctx, l, a.Reach, w.Cluster)
}

// checkEqualData refuses unless all voters are known to have the same data.
func checkEqualData(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) error {
	compare := examine.HeavyOf(a).CompareForChange
	if b := c.Budget(); b.Healthy < b.Voters { // the answer is no in any case, which is worth no pause
		compare = examine.HeavyOf(a).Compare
	}
	h, err := compare(ctx, c)
	if err != nil {
		return err
	}
	check := world.Check{ID: "equal-data", Holds: h.AllEqual(), Text: "the members are not known to have the same data: " + describeComparison(h, c)}
	var cures []string
	for _, id := range h.Outliers() {
		if m := c.Member(id); m != nil {
			cures = append(cures, examine.AdviseReplacement(c, *m, true))
		}
	}
	check.Help = cmp.Or(strings.Join(cures, "; "), "Bring every member back, or remove the members that are permanently lost, and see which member has different data: "+advice.Inline("check", "--hash")+".")
	return world.Verdict{Checks: []world.Check{check}}.Err()
}
