package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func downgradeType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[DowngradeArgs, versionState, DowngradeResults]{
		Name: "etcd_downgrade", Purpose: engine.DowngradesCluster,
		Doc: "Prepares the cluster and the data of all its members for the previous minor version, and waits until they are ready. " +
			"The members can then be downgraded to that version, one at a time. " +
			"Without the argument to, the task cancels a downgrade in progress, and waits until the cluster has its original version again.",
		Effect:    engine.Change,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.2},
		Retryable: true,
		Surveyed:  true,
		Timeout:   etcdclient.ChangeTimeout,
		Check:     checkDowngrade,
		Observe: connect.Observe(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DowngradeArgs) (versionState, error) {
			c, err := surveyKnown(ctx, acc)
			return newVersionState(a, c), err
		}),
		Plan:     plans.Saying("begin or cancel a downgrade", planDowngrade),
		Precheck: etcdclient.PrecheckRoot[DowngradeArgs],
		Guard: func(_ string, a DowngradeArgs, _ versionState, w *world.World) world.Verdict {
			return w.Cluster.MayDowngrade(a.target())
		},
		Apply:  connect.Apply(etcdclient.For, applyDowngrade),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DowngradeArgs, s versionState) (engine.Settlement, DowngradeResults, error) {
			done, err := acc.Watch(ctx, settle, func(ctx context.Context) (bool, error) {
				c, err := surveyKnown(ctx, acc)
				return a.isAccepted(c), err
			})
			return plans.Settlement(done, false), s.results(), err
		}),
		Verify: connect.Verify(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a DowngradeArgs, _ DowngradeResults) (bool, error) {
			c, err := surveyKnown(ctx, acc)
			if err != nil {
				return false, err
			}
			if missing := a.whyNotDone(c); missing != "" {
				return false, errors.New(missing)
			}
			return true, nil
		}),
		Advance: func(_, _ string, a DowngradeArgs, _ DowngradeResults, w *world.World) {
			w.Cluster.SetDowngrade(a.target())
		},
	})
}

// DowngradeArgs is the arguments of etcd_downgrade.
type DowngradeArgs struct {
	To *string `play:"to" default:"null" doc:"The minor version to downgrade to, such as \"3.6\". Null cancels the downgrade that is in progress."`
	etcdclient.Reach
}

// target is the cluster version to go back to, "3.6.0"; "" to cancel.
func (a DowngradeArgs) target() string {
	if a.To == nil {
		return ""
	}
	return *a.To + ".0"
}

// DowngradeResults is the results of etcd_downgrade.
type DowngradeResults struct {
	Changed bool `play:"changed" doc:"Whether the version of the cluster or of a member's data had to change."`
}

// versionState is what etcd_downgrade observes.
type versionState struct {
	Missing string // what is not as it has to be; "" if everything is
	From    string // the lowest minor release of the members, as a cluster version
	Under   string // the target of a downgrade that is under way; else ""
}

func newVersionState(a DowngradeArgs, c world.Cluster) versionState {
	return versionState{Missing: a.whyNotDone(c), From: c.LowestRelease(), Under: c.Downgrade}
}

func (s versionState) results() DowngradeResults { return DowngradeResults{Changed: s.Missing != ""} }

var minorRelease = lazyregexp.New(`^\d+\.\d+$`)

func checkDowngrade(a DowngradeArgs) error {
	if a.To != nil && !minorRelease.MatchString(*a.To) {
		return &engine.ArgError{Arg: "to", Text: fmt.Sprintf("%q is not a minor version. Write it without the patch level, such as \"3.6\".", *a.To)}
	}
	return a.CheckAPI()
}

// whyNotDone says what is not yet as the task has to make it; "" if everything is.
func (a DowngradeArgs) whyNotDone(c world.Cluster) string {
	if a.target() != "" {
		return c.WhyNotPrepared(a.target())
	}
	return c.WhyNotSettled()
}

// isAccepted reports whether etcd has accepted the request, or needs none.
func (a DowngradeArgs) isAccepted(c world.Cluster) bool {
	return c.Downgrade == a.target() || (a.target() != "" && c.LowestRelease() == a.target())
}

// surveyKnown surveys the cluster. It is an error if that is not Known.
func surveyKnown(ctx context.Context, a *etcdclient.Cluster) (world.Cluster, error) {
	c := a.Survey(ctx)
	if !c.Known {
		return c, etcdclient.UnheardError(c)
	}
	return c, nil
}

func planDowngrade(p engine.Planning, a DowngradeArgs, s versionState) (engine.Planned, DowngradeResults) {
	if !p.Observed {
		if p.Unknown["to"] || !p.World.Cluster.Known {
			return engine.Planned{Needed: true, Summary: "the cluster and its data go back to a lower version", Unknown: []string{"changed"}}, DowngradeResults{}
		}
		s = newVersionState(a, p.World.Cluster)
	}
	short := func(version string) string { return strings.TrimSuffix(version, ".0") }
	switch {
	case a.To == nil && s.Missing == "":
		return engine.Planned{Summary: "no downgrade is in progress"}, s.results()
	case a.To == nil:
		return engine.Planned{
			Needed: true, Summary: fmt.Sprintf("cancels the downgrade to %s; the cluster and its data come back to version %s", short(s.Under), short(s.From)),
			Action: engine.Action{Do: "cancel the downgrade to", Whom: short(s.Under)},
		}, s.results()
	case s.Missing == "":
		return engine.Planned{Summary: "every member can run " + *a.To + " already"}, s.results()
	}
	return engine.Planned{
		Needed: true, Summary: fmt.Sprintf("the cluster and its data go back from version %s to %s, so that members can run %s", short(s.From), *a.To, *a.To),
		Action: engine.Action{Do: "prepare the cluster for etcd", Whom: *a.To},
	}, s.results()
}

// applyDowngrade sends the request. Verify waits for its effect, which takes some seconds.
func applyDowngrade(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a DowngradeArgs, s versionState) (DowngradeResults, error) {
	var c world.Cluster
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (_ bool, err error) {
		if c, err = surveyKnown(ctx, acc); err != nil || a.isAccepted(c) || a.To == nil {
			return err == nil, err
		}
		if c.Downgrade != "" {
			return false, fmt.Errorf("the downgrade to %s has not finished yet", c.Downgrade)
		}
		// After an upgrade, the cluster has the new version some seconds later.
		if now := acc.ReadClusterVersion(ctx, c); now != c.LowestRelease() {
			return false, fmt.Errorf("all members run %s, but the cluster still has version %s", c.LowestRelease(), now)
		}
		return true, nil
	})
	if err != nil || a.isAccepted(c) {
		return s.results(), engine.Definite(err)
	}
	// Members before 3.6 carry the request out but never answer it.
	for _, m := range c.Members {
		if m.StorageVersion != "" && m.Health == world.Healthy && !m.Learner {
			acc.Leader = &m
		}
	}
	return s.results(), acc.SendRepeatable(ctx, "the downgrade", func(ctx context.Context, cl *clientv3.Client) error {
		if a.To == nil {
			_, err := cl.Downgrade(ctx, clientv3.DowngradeCancel, "")
			return err
		}
		// An earlier request may have arrived although its answer was lost.
		status, err := (&etcdclient.Client{Client: cl}).Maintain().Status(ctx, cl.Endpoints()[0])
		if err != nil || status.DowngradeInfo.GetTargetVersion() == a.target() {
			return err
		}
		_, err = cl.Downgrade(ctx, clientv3.DowngradeEnable, *a.To)
		return err
	})
}
