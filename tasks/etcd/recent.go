package etcd

import (
	"io"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Playbooks ask for the members, then for their health, then who leads, and the guard asks again. Each of
// these takes two round trips, and all happen at nearly the same moment. So they share one survey, if
// nothing was changed since it began (see engine.Look.Quiet) and it has only just ended.

// A run uses a survey again for a third of the time that it took, which is less than a round trip, and for
// at most recentInRun. A plan changes nothing and is checked by its run, so it may take longer.
const (
	recentInRun  = 250 * time.Millisecond
	recentInPlan = 5 * time.Second
)

// surveyed is the result of one survey.
type surveyed struct {
	cluster world.Cluster
	hopeful bool // enough voters for a quorum answered or timed out, so another survey may find a quorum
	late    bool // a voter timed out, or served no linearizable read in time
	began   time.Time

	versions *clusterVersions // that were asked for with it; its clones share them

	list    listing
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

func (*lastSurvey) Close() error { return nil }

func keptLastSurvey(l engine.Look) *lastSurvey {
	thing, _ := l.Kept.Get("etcd survey", func() io.Closer { return &lastSurvey{} })
	return thing.(*lastSurvey)
}

// clone returns a copy whose cluster and members can be changed.
func (s surveyed) clone() *surveyed {
	s.cluster = (&world.World{Cluster: s.cluster}).Clone().Cluster
	s.list.Members = slices.Clone(s.list.Members)
	return &s
}

// keepSurvey keeps a survey that has just ended, for the looks that follow.
func (a *access) keepSurvey(s surveyed) {
	if a.look.Quiet.IsZero() {
		return
	}
	keptLastSurvey(a.look).Store(&recentSurvey{*s.clone(), time.Now(), a.look.Cluster, a.endpoints, a.via})
}

// recallSurvey lets the next survey of a task begin with the answers of a recent one, if there is one.
func (a *access) recallSurvey() { a.recent = a.findRecent(a.look.Task == "") }

// findRecent returns a survey that is as good as a new one, or nil.
func (a *access) findRecent(inPlan bool) *surveyed {
	r := keptLastSurvey(a.look).Load()
	if r == nil || a.look.Quiet.IsZero() || r.began.Before(a.look.Quiet) {
		return nil
	}
	limit := min(r.ended.Sub(r.began)/3, recentInRun)
	if inPlan {
		limit = recentInPlan
	}
	wall := time.Since(r.ended.Round(0)) // the monotonic clock may stop while this machine is suspended
	if time.Since(r.ended) > limit || wall > limit || wall < 0 {
		return nil
	}
	asksMore := slices.ContainsFunc(a.endpoints, func(e string) bool { return !slices.Contains(r.endpoints, e) })
	reaches := slices.ContainsFunc(a.endpoints, func(e string) bool { return slices.Contains(r.serving, e) })
	if asksMore || !reaches || a.via != r.via || !reflect.DeepEqual(a.look.Cluster, r.inventory) {
		return nil
	}
	return r.clone()
}
