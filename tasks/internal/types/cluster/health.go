package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func healthType() *engine.Type {
	return engine.Define(engine.Spec[HealthArgs, healthState, HealthResults]{
		Name: "etcd_health",
		Doc: "Asks every member for a linearizable read, its alarms, version and lag. Problems are returned as results; " +
			"the task fails only if require is not met, or if the state in wait_for is not reached.",
		Effect:    engine.Read,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.04},
		Retryable: true,
		Volatile:  true,
		Check:     func(a HealthArgs) error { return cmp.Or(a.checkWait(), a.CheckAPI()) },
		Observe:   connect.Observe(etcdclient.For, observeHealth),
		Report:    func(_ HealthArgs, s healthState) HealthResults { return newHealthResults(s) },
		Await:     awaitHealth,
		Watch:     watchHealth,
		Plan: func(p engine.Planning, _ HealthArgs, s healthState) (engine.Planned, HealthResults) {
			if !p.Observed {
				s = predictedHealth(p.World)
			}
			if !s.Cluster.Known {
				return engine.Planned{}, HealthResults{}
			}
			return engine.Planned{Summary: healthSummary(s), Details: healthDetails(s, p.Observed)}, newHealthResults(s)
		},
		Precheck: func(ctx context.Context, l engine.Look, a HealthArgs, w *world.World) error {
			if !a.hash() {
				return nil
			}
			return cmp.Or(etcdclient.PrecheckRoot(ctx, l, a, w), announcePause(ctx, l, a.Reach, w.Cluster))
		},
		Model: func(_ string, a HealthArgs, w *world.World) (HealthResults, []string, bool) {
			r := newHealthResults(predictedHealth(w))
			unknown := []string{"lag", "revision"}
			if w.Cluster.ID == "" {
				unknown = append(unknown, "cluster_id")
			}
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.ID == "" }) {
				unknown = append(unknown, "members")
			}
			if len(w.Cluster.Alarms) > 0 { // they may be disarmed before the task runs
				unknown = append(unknown, "ok", "alarms", "problems")
			}
			if w.Cluster.Leader == "" {
				unknown = append(unknown, "leader", "leader_id")
			}
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.StorageVersion != w.Cluster.SettledStorage(m) }) {
				unknown = append(unknown, "members.storage_version")
			}
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.Version == "" }) {
				unknown = append(unknown, "versions", "version", "members.version", "members.storage_version")
			}
			if a.hash() {
				unknown = append(unknown, "hash_equal", "agreeing")
			}
			return r, unknown, w.Cluster.Known
		},
	})
}

// HealthArgs is the arguments of etcd_health.
type HealthArgs struct {
	Require *string `play:"require" enum:"all quorum none" default:"none" doc:"Which members have to be healthy. If they are not, the task fails."`
	Hash    *bool   `play:"hash" default:"false" doc:"Also compare the data of all voters: by HashKV if clients would not notice that, and else by their snapshots. If that is not possible either, the plan announces the pause of HashKV. A command does not repeat an equal comparison unless a member was added or restarted."`

	WaitFor     *string                `play:"wait_for" enum:"healthy serving" default:"nothing" doc:"Ask again until the members are healthy, or until they serve and have caught up, whatever their alarms. With hash, they also need the same data. The task fails at its timeout, or as soon as waiting cannot help."`
	Members     []string               `play:"members" default:"all" doc:"With serving: the members to wait for, by ID or by the name of their host. With healthy: all members that the cluster has to have."`
	AsBefore    []examine.MemberHealth `play:"as_before" default:"none" doc:"With serving: the result members of an earlier etcd_health. The task also waits for the members that were serving then. With hash, no member may be in a worse state than before, and those listed in members must have the same data as most others."`
	ClusterID   *string                `play:"cluster_id" default:"any" doc:"With wait_for: the ID that the cluster has to have, as after a restore."`
	Version     *string                `play:"version" default:"any" doc:"With wait_for: the version of etcd that the members have to run, such as 3.6.16."`
	Release     *string                `play:"release" default:"any" doc:"With wait_for: the minor version, such as 3.6, that the cluster version and the storage version of each member have to reach."`
	AllowAlarms bool                   `play:"allow_alarms" default:"false" doc:"With healthy: an alarm is not a failure."`
	etcdclient.Reach
}

func (a HealthArgs) hash() bool { return a.Hash != nil && *a.Hash }

// HealthResults is the results of etcd_health.
type HealthResults struct {
	OK        bool     `play:"ok" doc:"Every member has started and is healthy, and there is no alarm, not even of a removed member."`
	Quorum    bool     `play:"quorum" doc:"A quorum of the voters answers a linearizable read. Alarms do not matter."`
	Healthy   []string `play:"healthy" doc:"Names of the healthy members: they answer a linearizable read (learners: any read), have lost no writes, have no alarm, and are at most 1000 entries behind the leader."`
	Unhealthy []string `play:"unhealthy" doc:"Names of the others. A member that has not started is listed by the name of its host, or by its ID."`
	Refused   []string `play:"refused" doc:"The unhealthy members that refuse etcdplay's credentials or certificate, or whose certificate etcdplay refuses. They may still serve other clients."`
	Lacking   []string `play:"lacking" doc:"The unhealthy members that have lost writes: they have a lower revision than another member at the same applied index."`
	Learners  []string `play:"learners" doc:"Names of the members without a vote."`
	Leader    string   `play:"leader" doc:"Name of the leader; empty if there is none."`
	LeaderID  string   `play:"leader_id" doc:"ID of the leader, because two members can have the same name; empty if there is none."`
	Alarms    []string `play:"alarms" doc:"Alarms as \"name: NOSPACE\". A removed member is listed by its ID; \"no member\" means that no member raised the alarm."`
	Versions  []string `play:"versions" doc:"The etcd versions of the members, sorted, without duplicates."`
	Version   string   `play:"version" doc:"The version of the cluster, such as \"3.6.0\", on which the members have agreed. It follows some seconds after the last member runs a new minor version."`
	Downgrade string   `play:"downgrade" doc:"The minor version to which a downgrade is enabled, such as \"3.5\"; empty if there is none. Only members from 3.6 on report it."`
	Lag       uint64   `play:"lag" doc:"How many Raft entries the slowest answering member is behind the leader."`
	Revision  int64    `play:"revision" doc:"The revision at which the comparison began; without hash, the highest revision of any member."`
	HashEqual *bool    `play:"hash_equal" doc:"Whether all voters have the same data; null without hash."`
	Agreeing  []string `play:"agreeing" doc:"With hash: the IDs of the voters that have the data of the majority. Only voters that were compared and have lost no writes are counted."`

	ClusterID string                 `play:"cluster_id" doc:"The cluster's ID, hex."`
	Members   []examine.MemberHealth `play:"members" doc:"Every member with its ID, because two can have the same name. A member that serves counts for the quorum even if it is not healthy."`
	Problems  []string               `play:"problems" doc:"Each problem with its fix. Empty if ok is true, and hash_equal is true or null."`
}

// healthState is what etcd_health observes.
type healthState struct {
	Cluster world.Cluster
	Hashes  *heavy.Comparison
}

// predictedHealth is the state after the planned changes, once etcd has adapted the version of the
// cluster to the members. The version of data that is still to follow is left out.
func predictedHealth(w *world.World) healthState {
	c := w.Clone().Cluster
	c.Version = c.SettledVersion()
	for i, m := range c.Members {
		if m.StorageVersion != c.SettledStorage(m) {
			c.Members[i].StorageVersion = ""
		}
	}
	return healthState{Cluster: c}
}

func observeHealth(ctx context.Context, acc *etcdclient.Cluster, a HealthArgs) (_ healthState, err error) {
	if a.Require != nil && *a.Require == "all" { // a silent member fails the task
		acc.Look.Silence = engine.AwaitSilent
	}
	defer func() {
		if etcdclient.CredentialsRefused(err) { // the members run, and will refuse again
			err = engine.Tag(err, engine.ErrStop)
		}
	}()
	acc.RecallSurvey()
	acc.ExpectVersion()
	s := healthState{Cluster: acc.SurveyWithRetries(ctx, 2, etcdclient.MaxSurveys)}
	if !s.Cluster.Known {
		return healthState{}, etcdclient.UnheardError(s.Cluster)
	}
	s.Cluster.Version = acc.ReadClusterVersion(ctx, s.Cluster)
	if a.hash() && !a.postponesHash(acc.Look, s) {
		if s.Hashes, err = compareForHealth(ctx, acc, s.Cluster); err != nil {
			return healthState{}, err
		}
	}
	return s, checkRequired(a, s)
}

// checkRequired returns an error if the argument require is not met.
func checkRequired(a HealthArgs, s healthState) error {
	r := newHealthResults(s)
	why := strings.Join(r.Problems, "; ")
	b := s.Cluster.Budget()
	switch {
	case a.Require == nil || *a.Require == "none":
	case *a.Require == "all" && !r.OK:
		return fmt.Errorf("%s, but all are required: %s", healthSummary(s), why)
	case *a.Require == "quorum" && !r.Quorum:
		return fmt.Errorf("%d of %s healthy, but a quorum of %d is required: %s", b.Healthy, memberlist.Count(b.Voters, "voter"), b.Quorum, why)
	}
	return nil
}

func newHealthResults(s healthState) HealthResults {
	c := s.Cluster
	b := c.Budget()
	r := HealthResults{
		Version: c.Version,
		OK:      c.Known && len(c.Members) > 0 && len(c.Alarms) == 0, Quorum: c.Known && b.Voters > 0 && b.Healthy >= b.Quorum,
		ClusterID: c.ID, Downgrade: strings.TrimSuffix(c.Downgrade, ".0"),
	}
	r.Problems = lists.Map(examine.FindProblems(s.Cluster, s.Hashes), examine.Problem.String)
	// A survey has them in this order, and the model of a plan in that of their addition.
	members := slices.SortedStableFunc(slices.Values(c.Members), func(a, b world.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	for _, m := range members {
		healthy := c.WhyUnhealthy(m) == ""
		r.OK = r.OK && healthy && m.Name != ""
		if healthy {
			r.Healthy = append(r.Healthy, m.Label())
		} else {
			r.Unhealthy = append(r.Unhealthy, m.Label())
		}
		if m.Refused {
			r.Refused = append(r.Refused, m.Label())
		}
		if m.Lacks > 0 {
			r.Lacking = append(r.Lacking, m.Label())
		}
		if m.Learner {
			r.Learners = append(r.Learners, m.Label())
		}
		if m.Version != "" {
			r.Versions = lists.AppendNew(r.Versions, m.Version)
			r.Lag = max(r.Lag, m.Lag)
		}
		r.Revision = max(r.Revision, m.Revision)
		r.Members = append(r.Members, examine.MemberHealth{
			ID: m.ID, Name: m.Name, Host: m.Host, Learner: m.Learner, Serves: m.Health == world.Healthy, Healthy: healthy,
			Version: m.Version, StorageVersion: m.StorageVersion,
		})
	}
	r.Alarms = lists.Map(c.Alarms, c.DescribeAlarm)
	slices.Sort(r.Alarms)
	slices.Sort(r.Versions)
	if m := c.Member(c.Leader); m != nil {
		r.Leader, r.LeaderID = m.Label(), m.ID
	}
	if s.Hashes != nil {
		r.HashEqual, r.Revision, r.Agreeing = new(s.Hashes.AllEqual()), s.Hashes.Revision, s.Hashes.Agreeing()
	}
	return r
}

func healthSummary(s healthState) string {
	r := newHealthResults(s)
	text := fmt.Sprintf("%d of %d healthy", len(r.Healthy), len(s.Cluster.Members))
	if len(r.Unhealthy) > 0 {
		text += ", not healthy: " + strings.Join(r.Unhealthy, ", ")
	}
	if len(r.Alarms) > 0 {
		text += "; alarms: " + strings.Join(r.Alarms, ", ")
	}
	if len(r.Versions) > 1 {
		text += "; versions " + strings.Join(r.Versions, ", ")
	}
	if s.Hashes != nil {
		text += "; " + describeComparison(s.Hashes, s.Cluster)
	}
	return text
}

// healthDetails is the problems and the learners. The remedies are left out if the state
// is only predicted by a plan.
func healthDetails(s healthState, observed bool) []engine.Detail {
	var ds []engine.Detail
	for _, p := range examine.FindProblems(s.Cluster, s.Hashes) {
		text := p.What
		if observed && p.Cure != "" {
			text += "; " + p.Cure
		}
		ds = append(ds, engine.Detail{Name: p.About, Value: text})
	}
	for _, m := range s.Cluster.Members {
		if observed && m.Learner && m.Health == world.Healthy {
			ds = append(ds, engine.Detail{Name: s.Cluster.UniqueLabel(m), Value: "is a learner, without a vote. If no task is going to promote it, " + advisePromotion(s.Cluster, m)})
		}
	}
	return ds
}
