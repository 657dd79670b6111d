package remains

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestDoubt holds what ends a run because nobody can tell whether there is a
// quorum, and what is left to the playbook as a result.
func TestDoubt(t *testing.T) {
	running := world.HostEvidence{Host: "a", Looked: true, Running: true}
	stopped := world.HostEvidence{Host: "b", Looked: true}
	away := world.HostEvidence{Host: "b", Why: "no route to host"}
	for name, c := range map[string]struct {
		cluster world.Cluster
		hosts   []world.HostEvidence
		want    string // in the error; "" for none
		refused bool
	}{
		"two of three are stopped":    {hosts: []world.HostEvidence{running, stopped, stopped}},
		"two of three are lost":       {hosts: []world.HostEvidence{running, {Host: "b", Dead: true}, {Host: "c", Dead: true}}},
		"a host is not reached":       {hosts: []world.HostEvidence{stopped, away, away}},
		"one is lost, and answers":    {hosts: []world.HostEvidence{{Host: "b", Dead: true, Answers: "b:2380"}}},
		"all run, and nobody answers": {hosts: []world.HostEvidence{running, running, stopped}, want: "cannot determine whether the cluster has a quorum: a: its etcd runs; a: its etcd runs; timeout"},
		"one runs, one is not reached": {
			hosts: []world.HostEvidence{running, away, stopped},
			want:  "b: its host cannot be checked: no route to host",
		},
		"a wrong password": {
			cluster: world.Cluster{Why: "etcd refuses the login", Refused: true}, hosts: []world.HostEvidence{running, stopped, stopped},
			want: "cannot determine whether the cluster has a quorum: etcd refuses the login", refused: true,
		},
		"a host refuses the login": {
			hosts: []world.HostEvidence{running, stopped, {Host: "c", Refused: true, Why: "no such key"}},
			want:  "no such key. Correct its connection in the inventory; a host that answers is not lost", refused: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.cluster.Why == "" {
				c.cluster.Why = "timeout"
			}
			err := observation{Cluster: c.cluster, Hosts: c.hosts}.unclearError()
			if (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			if errors.Is(err, conn.ErrRefused) != c.refused {
				t.Errorf("%v: refused is %t", err, !c.refused)
			}
		})
	}
}

// TestElection holds that members without a leader get time to elect one, and
// that they count as without a quorum after that.
func TestElection(t *testing.T) {
	for name, c := range map[string]struct {
		stops time.Duration // when the etcd of all hosts is stopped; 0 for never
		want  world.QuorumState
		least time.Duration
	}{
		"they find none":       {want: world.NoLeader, least: electionTime(engine.Look{})},
		"they end before that": {stops: 3 * time.Second, want: world.QuorumLost, least: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begun := time.Now()
				l := engine.Look{
					Cluster: engine.Cluster{Members: []string{"a", "b", "c"}, DataDir: t.TempDir(), Unit: "etcd.service"},
					At: func(context.Context, string) (conn.Reader, error) {
						if c.stops > 0 && time.Since(begun) >= c.stops {
							return snaptest.Quiet{Host: snaptest.Here(t), State: conn.Unit{ActiveState: "inactive"}}, nil
						}
						return snaptest.Quiet{Host: snaptest.Here(t), State: conn.Unit{ActiveState: "activating", SubState: "start", MainPID: 7}}, nil
					},
					Say: func(string, ...any) {},
				}
				s, err := awaitQuorumState(t.Context(), l, clusterArgs{})
				if took := time.Since(begun); err != nil || s.quorumState() != c.want || took < c.least || took > c.least+2*time.Second {
					t.Errorf("got %+v after %s, %v; want %d after %s", s, took, err, c.want, c.least)
				}
			})
		})
	}
}

// emptyHost is a host without files.
type emptyHost struct{ conn.Reader }

func (emptyHost) Name() string { return "host" }

func (emptyHost) Stat(context.Context, string) (conn.Info, error) {
	return conn.Info{}, fs.ErrNotExist
}

// TestElectionTime waits longer for a leader where elections take longer.
func TestElectionTime(t *testing.T) {
	l := engine.Look{Kept: &engine.Kept{}}
	if got := electionTime(l); got != 10*time.Second {
		t.Errorf("got %s by default", got)
	}
	start, err := etcdunit.Read(t.Context(), emptyHost{}, conn.Unit{ExecStart: [][]string{{"/usr/bin/etcd", "--election-timeout=5000"}}})
	if err != nil {
		t.Fatal(err)
	}
	etcdunit.ElectionsOf(l).Note(start)
	if got := electionTime(l); got != 50*time.Second {
		t.Errorf("got %s with an election timeout of 5 s, want 50s", got)
	}
}
