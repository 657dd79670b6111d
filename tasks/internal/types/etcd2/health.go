package etcd2

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func healthType() *engine.Type {
	return engine.Define(engine.Spec[healthArgs, healthState, healthResults]{
		Name: "etcd2_health",
		Doc: "Asks every member over the v2 API for a quorum read, its version and its indexes. Problems are returned as results; " +
			"the task fails only if require is not met.",
		Effect:    engine.Read,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.04},
		Retryable: true,
		Volatile:  true,
		Check:     func(a healthArgs) error { return a.Check() },
		Observe:   connect.Observe(accessFor, observeHealth),
		Report:    func(_ healthArgs, s healthState) healthResults { return s.results() },
		Await:     awaitHealth,
		Plan: func(p engine.Planning, _ healthArgs, s healthState) (engine.Planned, healthResults) {
			if !p.Observed {
				s = healthState{Cluster: p.World.Cluster}
			}
			if !s.Cluster.Known {
				return engine.Planned{}, healthResults{}
			}
			return engine.Planned{Summary: healthSummary(s.Cluster), Details: healthDetails(s)}, s.results()
		},
		Model: func(_ string, _ healthArgs, w *world.World) (healthResults, []string, bool) {
			unknown := []string{"index", "raft_index", "strangers"}
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.ID == "" }) {
				unknown = append(unknown, "members")
			}
			if len(w.Cluster.Alarms) > 0 { // they may be disarmed before the task runs
				unknown = append(unknown, "ok", "alarms", "problems")
			}
			if w.Cluster.Leader == "" {
				unknown = append(unknown, "leader")
			}
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.Version == "" }) {
				unknown = append(unknown, "versions")
			}
			return newHealthResults(w.Cluster), unknown, w.Cluster.Known
		},
	})
}

// healthArgs is the arguments of etcd2_health.
type healthArgs struct {
	Require *string `play:"require" enum:"all quorum none" default:"none" doc:"Which members have to be healthy. If they are not, the task fails."`
	WaitFor *string `play:"wait_for" enum:"healthy" default:"nothing" doc:"Ask again until all members are healthy. The task fails at its timeout, or if only an alarm is left."`
	v2client.Reach
}

func awaitHealth(_ healthArgs, r healthResults) error {
	if r.OK {
		return nil
	}
	err := fmt.Errorf("the cluster is not healthy: %s", strings.Join(r.Problems, "; "))
	if len(r.Alarms) > 0 && len(r.Unhealthy) == 0 {
		return engine.Tag(err, engine.ErrStop)
	}
	return err
}

// healthResults is the results of etcd2_health.
type healthResults struct {
	OK        bool     `play:"ok" doc:"Every member has started and is healthy, and there is no alarm."`
	Quorum    bool     `play:"quorum" doc:"A quorum of the members answers a quorum read. Alarms do not matter."`
	Healthy   []string `play:"healthy" doc:"Names of the healthy members: they answer a quorum read, and are at most 1000 entries behind."`
	Unhealthy []string `play:"unhealthy" doc:"Names of the others. A member that has not started is listed by the name of its host, or by its ID."`
	Leader    string   `play:"leader" doc:"Name of the leader; empty if there is none."`
	Versions  []string `play:"versions" doc:"The etcd versions of the members, sorted, without duplicates."`
	Index     int64    `play:"index" doc:"The highest index of the v2 store that a member reports (X-Etcd-Index). It grows with each write."`
	RaftIndex uint64   `play:"raft_index" doc:"The highest Raft index that a member reports (X-Raft-Index)."`
	Strangers []string `play:"strangers" doc:"Hosts of the inventory on whose peer ports an etcd answers that is not a member."`

	Alarms   []string               `play:"alarms" doc:"The kinds of active alarms, such as NOSPACE. The v2 API does not report which member raised them."`
	Members  []examine.MemberHealth `play:"members" doc:"Every member with its ID, because two can have the same name. A member that serves counts for the quorum even if it is not healthy."`
	Problems []string               `play:"problems" doc:"Each problem, with its fix if there is one. Empty if ok is true."`
}

// healthState is what etcd2_health observes.
type healthState struct {
	Cluster   world.Cluster
	Strangers []string
}

func observeHealth(ctx context.Context, acc *v2client.Cluster, a healthArgs) (healthState, error) {
	var s healthState
	s.Cluster, _ = acc.Survey(ctx)
	if !s.Cluster.Known {
		return s, etcdclient.UnheardError(s.Cluster)
	}
	s.Strangers = acc.FindStrangers(ctx, &s.Cluster)
	return s, checkRequired(a, s.Cluster)
}

// checkRequired returns an error if the argument require is not met.
func checkRequired(a healthArgs, c world.Cluster) error {
	r := newHealthResults(c)
	why := strings.Join(r.Problems, "; ")
	b := c.Budget()
	switch {
	case a.Require == nil || *a.Require == "none":
	case *a.Require == "all" && !r.OK:
		return fmt.Errorf("%s, but all are required: %s", healthSummary(c), why)
	case *a.Require == "quorum" && !r.Quorum:
		return fmt.Errorf("%d of %s healthy, but a quorum of %d is required: %s", b.Healthy, memberlist.Count(b.Voters, "member"), b.Quorum, why)
	}
	return nil
}

func (s healthState) results() healthResults {
	r := newHealthResults(s.Cluster)
	r.Strangers = s.Strangers
	return r
}

func newHealthResults(c world.Cluster) healthResults {
	b := c.Budget()
	r := healthResults{OK: c.Known && len(c.Members) > 0 && len(c.Alarms) == 0, Quorum: c.Known && b.Voters > 0 && b.Healthy >= b.Quorum}
	r.Problems = lists.Map(healthDetails(healthState{Cluster: c}), func(d engine.Detail) string { return d.Name + " " + d.Value })
	r.Alarms = lists.Map(c.Alarms, func(a world.Alarm) string { return a.Kind })
	for _, m := range c.Members {
		healthy := c.WhyUnhealthy(m) == ""
		r.OK = r.OK && healthy
		if healthy {
			r.Healthy = append(r.Healthy, m.Label())
		} else {
			r.Unhealthy = append(r.Unhealthy, m.Label())
		}
		r.Members = append(r.Members, examine.MemberHealth{
			ID: m.ID, Name: m.Name, Host: m.Host, Learner: m.Learner, Serves: m.Health == world.Healthy, Healthy: healthy,
		})
		if m.Version != "" && !slices.Contains(r.Versions, m.Version) {
			r.Versions = append(r.Versions, m.Version)
		}
		r.Index, r.RaftIndex = max(r.Index, m.Revision), max(r.RaftIndex, m.Applied)
	}
	slices.Sort(r.Versions)
	if m := c.Member(c.Leader); m != nil {
		r.Leader = m.Label()
	}
	return r
}

func healthSummary(c world.Cluster) string {
	r := newHealthResults(c)
	text := fmt.Sprintf("%d of %d healthy", len(r.Healthy), len(c.Members))
	if len(r.Unhealthy) > 0 {
		text += ", not healthy: " + strings.Join(r.Unhealthy, ", ")
	}
	if len(r.Alarms) > 0 {
		text += "; alarms: " + strings.Join(r.Alarms, ", ")
	}
	return text
}

// healthDetails is the reasons of the unhealthy members, the alarms, and the etcds that
// answer without being members.
func healthDetails(s healthState) []engine.Detail {
	var ds []engine.Detail
	for _, m := range s.Cluster.Members {
		why := s.Cluster.WhyUnhealthy(m)
		if why != "" && (m.Health == world.Healthy || m.Why != "") {
			ds = append(ds, engine.Detail{Name: s.Cluster.UniqueLabel(m), Value: why})
		}
	}
	c := s.Cluster
	c.Inventory = nil // the playbook against a full database needs an inventory for API 3
	for _, a := range c.AlarmAdvice(0) {
		ds = append(ds, engine.Detail{Name: "alarm " + a.Kind, Value: "makes etcd refuse writes over the v3 API; " + a.Cure})
	}
	for _, text := range s.Strangers {
		ds = append(ds, engine.Detail{Name: "not a member", Value: "etcd answers on " + text})
	}
	return ds
}
