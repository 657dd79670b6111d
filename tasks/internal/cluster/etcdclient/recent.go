package etcdclient

import (
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/maxage"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// Playbooks ask for the members, then for their health, then who leads, and the guard asks again. Each of
// these takes two round trips, and all happen at nearly the same moment. So they share one survey, if
// nothing was changed since it began (see engine.Look.Quiet) and it has only just ended.

// surveyed is the result of one survey.
type surveyed struct {
	cluster world.Cluster
	hopeful bool // enough voters for a quorum answered or timed out, so another survey may find a quorum
	late    bool // a voter timed out, or served no linearizable read in time
	began   time.Time

	versions *clusterVersions // that were asked for with it; its clones share them

	List    Listing
	serving []string // the endpoints of voters that serve; nil unless a quorum agrees on list and no other cluster answers
}

// recentSurvey is a survey with what it was asked for. It is not changed once it is kept.
type recentSurvey struct {
	surveyed
	ended     time.Time
	inventory engine.Cluster
	endpoints []string
	via       string
}

// lastSurvey is the latest one of a command.
type lastSurvey struct{ atomic.Pointer[recentSurvey] }

// clone returns a copy whose cluster and members can be changed.
func (s surveyed) clone() *surveyed {
	s.cluster = (&world.World{Cluster: s.cluster}).Clone().Cluster
	s.List.Members = slices.Clone(s.List.Members)
	return &s
}

// keepSurvey keeps a survey that has just ended, for the observations that follow.
func (a *Cluster) keepSurvey(s surveyed) {
	if a.Look.Quiet.IsZero() {
		return
	}
	memo.Shared[lastSurvey](a.Look.Kept).Store(&recentSurvey{*s.clone(), time.Now(), a.Look.Cluster, a.Endpoints, a.via})
}

// RecallSurvey lets the next survey of a task begin with the answers of a recent one, if there is one.
func (a *Cluster) RecallSurvey() { a.Recent = a.findRecent(a.Look.Task == "") }

// findRecent returns a survey that is as good as a new one, or nil.
func (a *Cluster) findRecent(inPlan bool) *surveyed {
	r := memo.Shared[lastSurvey](a.Look.Kept).Load()
	if r == nil || a.Look.Quiet.IsZero() || r.began.Before(a.Look.Quiet) {
		return nil
	}
	if r.cluster.Abridged && a.Look.Silence == engine.AwaitSilent {
		return nil
	}
	limit := min(r.ended.Sub(r.began)/3, maxage.SurveyInRun) // a third is less than a round trip
	if inPlan {
		limit = maxage.SurveyInPlan
	}
	wall := time.Since(r.ended.Round(0)) // the monotonic clock may stop while this machine is suspended
	if time.Since(r.ended) > limit || wall > limit || wall < 0 {
		return nil
	}
	asksMore := slices.ContainsFunc(a.Endpoints, func(e string) bool { return !slices.Contains(r.endpoints, e) })
	reaches := slices.ContainsFunc(a.Endpoints, func(e string) bool { return slices.Contains(r.serving, e) })
	if asksMore || !reaches || a.via != r.via || !reflect.DeepEqual(a.Look.Cluster, r.inventory) {
		return nil
	}
	return r.clone()
}
