package etcdclient

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TestRecentSurvey holds when a survey stands for a new one. It has asked a, b and c, and c is down.
func TestRecentSurvey(t *testing.T) {
	const usual = 150 * time.Millisecond
	for _, c := range []struct {
		name      string
		took, age time.Duration
		then      func(*Cluster)
		want      bool
	}{
		{"just ended", usual, usual / 4, nil, true},
		{"a round trip ago", usual, usual / 2, nil, false},
		{"slow, and some time ago", 3 * time.Second, 300 * time.Millisecond, nil, false},
		{"in a plan", usual, time.Second, func(a *Cluster) { a.Look.Task = "" }, true},
		{"in a slow plan", usual, time.Minute, func(a *Cluster) { a.Look.Task = "" }, false},
		{"a change while it was made", usual, 0, func(a *Cluster) { a.Look.Quiet = time.Now().Add(-usual / 2) }, false},
		{"nothing known of changes", usual, 0, func(a *Cluster) { a.Look.Quiet = time.Time{} }, false},
		{"fewer endpoints", usual, 0, func(a *Cluster) { a.Endpoints = []string{"b", "c"} }, true},
		{"only endpoints that are down", usual, 0, func(a *Cluster) { a.Endpoints = []string{"c"} }, false},
		{"one more endpoint", usual, 0, func(a *Cluster) { a.Endpoints = []string{"a", "d"} }, false},
		{"through a host", usual, 0, func(a *Cluster) { a.via = "a" }, false},
		{"another login", usual, 0, func(a *Cluster) { a.Look.Cluster.Auth.Username = "root" }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := &Cluster{Look: engine.Look{Task: "task.x", Kept: &engine.Kept{}, Quiet: time.Now()}, Endpoints: []string{"a", "b", "c"}}
			s := surveyed{began: time.Now(), cluster: world.Cluster{Members: []world.Member{{ID: "1"}}}, serving: []string{"a", "b"}}
			time.Sleep(c.took)
			a.keepSurvey(s)
			s.cluster.Members[0].ID = "changed by its reader"
			time.Sleep(c.age)
			if c.then != nil {
				c.then(a)
			}
			if a.RecallSurvey(); (a.Recent != nil) != c.want {
				t.Fatalf("%s: got %v, want that it is used: %t", c.name, a.Recent, c.want)
			}
			if c.want && (a.recallOrSurvey(t.Context()).cluster.Members[0].ID != "1" || a.Recent != nil) {
				t.Errorf("%s: the survey has changed, or would be used twice", c.name)
			}
		})
	}
}

// TestUntilAgreed holds how many answers of two endpoints a survey waits for.
func TestUntilAgreed(t *testing.T) {
	of := func(cluster uint64, linear bool) listAnswer {
		return listAnswer{linear: linear, response: &clientv3.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: cluster}}}
	}
	failed := func(linear bool) listAnswer { return listAnswer{linear: linear, err: errors.New("refused")} }
	for _, c := range []struct {
		name    string
		answers []listAnswer
		want    int
	}{
		{"one cluster", []listAnswer{of(1, false), of(1, false), of(1, true), of(1, true)}, 3},
		{"one is down", []listAnswer{failed(false), of(1, true), of(1, false), failed(true)}, 3},
		{"one is slow", []listAnswer{of(1, false), of(1, true), of(1, true), of(1, false)}, 4},
		{"one has no quorum", []listAnswer{of(1, false), of(1, false), failed(true), of(1, true)}, 4},
		{"two clusters", []listAnswer{of(1, false), of(2, false), of(1, true), of(2, true)}, 4},
	} {
		answers := make(chan listAnswer, len(c.answers))
		for _, a := range c.answers {
			answers <- a
		}
		close(answers)
		for range new(listAnswers).untilAgreed(answers, 2) {
		}
		if got := len(c.answers) - len(answers); got != c.want {
			t.Errorf("%s: got %d answers, want %d", c.name, got, c.want)
		}
	}
}
