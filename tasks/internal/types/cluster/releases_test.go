package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/binarytest"
)

// bootReleases starts a cluster of processes of genuine releases of etcd, one for each member.
func bootReleases(t *testing.T, releases ...string) *cluster {
	t.Helper()
	conntest.SkipSlow(t, "starts etcd")
	c := &cluster{t: t}
	for i := range releases {
		c.newNode(string(rune('a' + i)))
	}
	for i, n := range c.nodes {
		c.run(n, releases[i])
	}
	c.awaitHealthy()
	return c
}

// run starts the member with another release, on the data that it has.
func (c *cluster) run(n *node, release string, flags ...string) {
	c.t.Helper()
	program := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), release, "etcd")
	if _, err := os.Stat(program); err != nil || os.Getenv("ETCDPLAY_ETCDS") == "" {
		conntest.Skip(c.t, "needs etcd "+release+": make etcds")
	}
	n.stopProcess()
	var initial []string
	for _, m := range c.nodes {
		initial = append(initial, m.name+"="+m.peer)
	}
	n.process = exec.Command(program, "--name", n.name, "--data-dir", n.dir, "--initial-cluster", strings.Join(initial, ","),
		"--listen-peer-urls", n.peer, "--initial-advertise-peer-urls", n.peer,
		"--listen-client-urls", n.client, "--advertise-client-urls", n.client,
		"--heartbeat-interval", "20", "--election-timeout", "400")
	n.process.Args = append(n.process.Args, flags...)
	if err := n.process.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(n.stopProcess)
}

// stopProcess ends the process of the member as systemd does.
func (n *node) stopProcess() {
	if n.process == nil {
		return
	}
	_ = n.process.Process.Signal(syscall.SIGTERM) // it may have ended
	late := time.AfterFunc(10*time.Second, func() { _ = n.process.Process.Kill() })
	defer late.Stop()
	_ = n.process.Wait() // the signal ended it
	n.process = nil
}

// TestVersions is what etcd_health says of versions while a cluster is upgraded.
func TestVersions(t *testing.T) {
	t.Parallel()
	c := bootReleases(t, "3.5", "3.5", "3.6")
	c.awaitVersion("3.5.0")
	older, newer := binarytest.AskVersion(t, c.nodes[0].process.Path), binarytest.AskVersion(t, c.nodes[2].process.Path)
	r := c.health(true)
	if !r.OK || r.Version != "3.5.0" || strings.Join(r.Versions, " ") != older+" "+newer || r.HashEqual == nil || !*r.HashEqual {
		t.Errorf("two releases: got %+v", r)
	}
	for i, want := range []examine.MemberHealth{{Version: older}, {Version: older}, {Version: newer, StorageVersion: "3.5.0"}} {
		if got := r.Members[i]; got.Version != want.Version || got.StorageVersion != want.StorageVersion {
			t.Errorf("two releases: %s has %q, %q, want %q, %q", got.Name, got.Version, got.StorageVersion, want.Version, want.StorageVersion)
		}
	}

	// With the last member, the version of the cluster follows, but not at once.
	c.run(c.nodes[0], "3.6")
	c.awaitHealthy()
	c.run(c.nodes[1], "3.6")
	c.awaitHealthy()
	c.awaitVersion("3.6.0")
}

// TestHashesOfReleases compares the data at the revision of the last compaction, at which etcd 3.4
// gives no hash.
func TestHashesOfReleases(t *testing.T) {
	t.Parallel()
	c := bootReleases(t, "3.4", "3.4", "3.5")
	cl := c.anyClient()
	r, err := cl.Put(within(t, time.Minute), "k", "v")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cl.Compact(within(t, time.Minute), r.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if r := c.health(true); !r.OK || !*r.HashEqual {
		t.Errorf("got %+v", r)
	}
	defer c.writeMeanwhile(cl)()
	if r := c.health(true); !r.OK || !*r.HashEqual {
		t.Errorf("while a client writes: got %+v", r)
	}
}

// awaitVersion waits until the cluster and the data of all members have a version.
func (c *cluster) awaitVersion(version string) {
	c.t.Helper()
	err := engine.Poll(within(c.t, time.Minute), 100*time.Millisecond, func(context.Context) (bool, error) {
		r := c.health(false)
		for _, m := range r.Members {
			if m.StorageVersion != version && world.Release(m.Version) != "3.5.0" { // which has none
				return false, fmt.Errorf("%+v", m)
			}
		}
		if r.Version != version {
			return false, fmt.Errorf("the cluster has version %s", r.Version)
		}
		return true, nil
	})
	if err != nil {
		c.t.Error(err)
	}
}

// TestDowngrade prepares a cluster for the release below, switches a member to it, and then
// cancels the downgrade.
func TestDowngrade(t *testing.T) {
	t.Parallel()
	c := bootReleases(t, "3.6", "3.6", "3.6")
	c.awaitVersion("3.6.0")
	typ := downgradeType(100 * time.Millisecond)
	under := func(testing.TB) string { return c.survey().Downgrade }
	c.obeysLaws(typ, enginetest.Case{Fingerprint: under, Already: true})

	// The answer is lost, but not the request.
	th := &thief{}
	c.dial = th.dial
	carried := th.steal("Maintenance/Downgrade", false)
	go func() {
		for !th.stolen() && t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(300 * time.Millisecond)
		close(carried)
	}()
	back := map[string]cty.Value{"to": str("3.5")}
	c.obeysLaws(typ, enginetest.Case{Args: back, Fingerprint: under})
	prepared := c.survey()
	if err := prepared.MayAdd(world.Addition{Name: "d", PeerURLs: []string{"http://127.0.4.9:1"}, Learner: true}).Err(); err == nil || !strings.Contains(err.Error(), "no new member") {
		t.Errorf("an addition during the downgrade: got %v", err)
	}
	// As the leader, etcd 3.5 would end the downgrade at its next check, although the others still run 3.6.
	c.run(c.nodes[0], "3.5", "--experimental-downgrade-check-time=1h")
	c.awaitHealthy()
	c.obeysLaws(typ, enginetest.Case{Args: back, Fingerprint: under, Already: true})

	// Cancelled, the cluster is as before once the member is.
	c.obeysLaws(typ, enginetest.Case{Fingerprint: under})
	c.run(c.nodes[0], "3.6")
	c.awaitVersion("3.6.0")
}
