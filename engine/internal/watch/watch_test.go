package watch

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/world"
)

// scene is a watch on a cluster whose answers and clock the test sets.
type scene struct {
	*Watch
	now   time.Time
	live  world.Cluster
	takes time.Duration // each survey
	lines []history.SpareLine
	said  []string
}

func newScene() *scene {
	s := &scene{now: time.Unix(1e9, 0)}
	var recorded time.Time
	s.Watch = New(Run{
		Lock: &sync.Mutex{}, Model: &world.World{Hosts: map[string]*world.Host{}}, Cluster: engine.Cluster{Unit: "etcd.service"},
		Now:        func() time.Time { return s.now },
		Record:     func(l history.SpareLine) { s.lines, recorded = append(s.lines, l), s.now },
		LastRecord: func() time.Time { return recorded },
		Survey:     func(context.Context) world.Cluster { return s.answer() },
		Say:        func(text string) { s.said = append(s.said, text) },
	})
	return s
}

func (s *scene) answer() world.Cluster {
	s.now = s.now.Add(s.takes)
	return s.live
}

func (s *scene) surveyForTask(c world.Cluster) {
	s.live = c
	began := s.now
	s.TakeSurvey(s.answer(), began, false)
}

// three returns a cluster of three voters, of which the first ones serve.
func three(serving int) world.Cluster {
	c := world.Cluster{Known: true}
	for i, name := range []string{"a", "b", "c"} {
		m := world.Member{ID: name, Name: name, Host: name, Health: world.Unhealthy}
		if i < serving {
			m.Health = world.Healthy
		}
		c.Members = append(c.Members, m)
	}
	return c
}

// A member that is lost while a task only waits is named at once, and so is its return. One that a task stops is not.
// What still lasts is recorded every few seconds, so that a killed process has told it.
func TestWatchNamesLostMembers(t *testing.T) {
	t.Parallel()
	s := newScene()
	s.surveyForTask(three(3))
	step := func(c world.Cluster, want string) {
		t.Helper()
		s.said, s.live = nil, c
		s.lookOnce(t.Context())
		if text := strings.Join(s.said, "|"); text != want {
			t.Errorf("got %q, want %q", text, want)
		}
	}
	step(three(3), "")
	step(three(2), "c no longer serves: it does not answer (2 of 3 voters serve, quorum 2).")
	before := len(s.lines)
	s.now = s.now.Add(exposedEvery)
	step(three(2), "")
	step(three(2), "")
	if got := len(s.lines) - before; got != 1 {
		t.Errorf("%d lines say that the cluster still tolerates no failure, want 1", got)
	}
	step(three(3), "c serves again (3 of 3 voters serve, quorum 2).")
	step(world.Cluster{Why: "refused"}, "The cluster no longer answers: refused.")
	step(three(3), "The cluster answers again (3 of 3 voters serve, quorum 2).")
	s.run.Model.SetUnit("c", "etcd.service", "stopped")
	step(three(2), "")
}

// A member that fails while a task waits counts from the survey that waited for it, whatever other tasks
// end meanwhile. A lost quorum is measured apart.
func TestExposureOfASecondFailure(t *testing.T) {
	t.Parallel()
	s := newScene()
	s.surveyForTask(three(3))
	s.live, s.takes = three(2), 3*time.Second
	s.lookOnce(t.Context())
	s.Advance(func(*world.World) {})
	s.now = s.now.Add(time.Second)
	s.live, s.takes = three(3), 2*time.Second
	s.lookOnce(t.Context())
	if got, outage := s.Exposure.End(s.now), s.Exposure.Outage.End(s.now); got != 9*time.Second || outage != 0 {
		t.Errorf("a frozen member: got %s, %s without a quorum; want 9s and 0s", got, outage)
	}
	returned, lost := three(3), three(0)
	returned.Outage, s.takes = lost.Budget(), 4*time.Second
	s.surveyForTask(returned)
	if got, outage := s.Exposure.End(s.now), s.Exposure.Outage.End(s.now); got != 13*time.Second || outage != 4*time.Second {
		t.Errorf("a quorum that came back during a survey: got %s, %s without a quorum; want 13s and 4s", got, outage)
	}
}

// A new cluster counts as answering from its first answer on, also if the model, or a survey that began before, does
// not know it yet.
func TestFormingClusterIsNotLost(t *testing.T) {
	s, formed := newScene(), three(3)
	early := s.now.Add(-time.Second)
	s.measureSurvey(&world.Cluster{}, early)
	s.measureSurvey(&formed, s.now)
	s.Advance(func(*world.World) {})
	s.measureSurvey(&world.Cluster{}, early)
	if s.Exposure.BudgetIfRestored() == nil {
		t.Error("the cluster counts as lost")
	}
	s.measureSurvey(&world.Cluster{}, s.now)
	s.measureSurvey(&formed, s.now)
	if s.Exposure.BudgetIfRestored() != nil {
		t.Error("a later survey without an answer does not count")
	}
}
