package upgrade

import (
	"context"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// TestMain lets this binary be the program on the host.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Serve(context.Background(), Verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// host is this machine with a unit that runs one member.
type host struct {
	conn.Host
	argv []string
}

func (h host) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{Name: "etcd.service", LoadState: "loaded", ActiveState: "active", ExecStart: [][]string{h.argv}}, nil
}

// check looks at a running member, before it takes this way.
func (c *cluster) check(m *member, way ...string) findings {
	c.t.Helper()
	here, err := local.Dial("localhost")
	if err != nil {
		c.t.Fatal(err)
	}
	a := checkArgs{Path: way}
	for _, listed := range c.list(m) {
		id := strconv.FormatUint(listed.ID, 16)
		a.Members = append(a.Members, examine.Member{ID: id, Name: listed.Name, Learner: listed.IsLearner})
		if listed.Name == m.name {
			a.Member = id
		}
	}
	f, err := observeCheck(soon(c.t), engine.Look{
		Host: host{here, m.argv}, Cluster: engine.Cluster{Unit: "etcd.service", DataDir: m.dir}, Say: func(string, ...any) {},
	}, a)
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

// want compares what was found with one part of a problem and one of a note; "" for none.
func (f findings) want(t *testing.T, problem, note string, clearLog bool) {
	t.Helper()
	has := func(all []string, text string) bool {
		return text == "" && len(all) == 0 || text != "" && slices.ContainsFunc(all, func(s string) bool { return strings.Contains(s, text) })
	}
	if !has(f.Problems, problem) || !has(f.Notes, note) || f.ClearLog != clearLog {
		t.Errorf("got %+v, want problem %q, note %q, clear_log %t", f, problem, note, clearLog)
	}
}

// mustFail starts a member with another release, which has to fail with this text in its log.
func (c *cluster) mustFail(m *member, release, text string) {
	c.t.Helper()
	c.restart(m, release)
	c.mustEnd(m, text)
}

// mustEnd waits until a member ends with this text in its log.
func (c *cluster) mustEnd(m *member, text string) {
	c.t.Helper()
	select {
	case <-m.ended:
	case <-time.After(30 * time.Second):
	}
	if !strings.Contains(m.log(), text) {
		c.t.Errorf("%s: got %q, want %q in its log", m.name, lastError(m.log()), text)
	}
}

// clearLog has a member take a raft snapshot. The flag goes with its next start.
func (c *cluster) clearLog(m *member, release string) {
	c.t.Helper()
	c.restart(m, release, "--snapshot-count=1")
	c.mustServe(m)
}

var toNewest = []string{"3.5.35", "3.6.16", "3.7.3"}

// TestPromotedLearners promotes learners with a release that does not write that into the
// database. The later 3.5 repairs this only for members that start after the one that has the
// database.
func TestPromotedLearners(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.5.16", "new")
	c.mustServe(a)
	others := []*member{c.addPromoted("b", "3.5.16"), c.addPromoted("c", "3.5.16")}
	c.check(a, toNewest...).want(t, "", "with too many learners", true)
	for _, m := range append(others, a) {
		c.restart(m, "3.5")
		c.mustServe(m)
	}
	c.check(a, "3.6.16").want(t, "would report that members have not started: ", "with too many learners", true)
	c.mustFail(a, "3.6", "too many learner members in cluster")
	c.clearLog(a, "3.5")
	c.check(a, "3.6.16").want(t, "have not started", "which etcd 3.6 corrects", false)
	for _, m := range others {
		c.restart(m, "3.5")
		c.mustServe(m)
	}
	c.check(a, "3.6.16").want(t, "", "", false)
	c.restart(a, "3.6")
	c.mustServe(a)
	for _, m := range c.list(a) {
		if m.Name == "" || m.IsLearner {
			t.Errorf("3.6 lists %v", m)
		}
	}
}

// restore makes the data of members from a snapshot of the first one with etcdctl 3.4, which
// leaves the members of the old cluster in the database.
func (c *cluster) restore(members ...*member) {
	c.t.Helper()
	etcdctl := func(args ...string) {
		cmd := exec.Command(program(c.t, "3.4", "etcdctl"), args...)
		cmd.Env = append(os.Environ(), "ETCDCTL_API=3")
		if out, err := cmd.CombinedOutput(); err != nil {
			c.t.Fatalf("%v: %s", err, out)
		}
	}
	file := filepath.Join(c.t.TempDir(), "snapshot")
	etcdctl("--endpoints="+c.members[0].client, "snapshot", "save", file)
	for _, m := range c.members {
		m.stop()
	}
	c.members = members
	for _, m := range members {
		if err := os.RemoveAll(m.dir); err != nil {
			c.t.Fatal(err)
		}
		etcdctl("snapshot", "restore", file, "--name="+m.name, "--data-dir="+m.dir, "--initial-cluster="+c.initialCluster(), "--initial-advertise-peer-urls="+m.peer)
	}
}

// TestMembersComeBack has members in the database that were removed.
func TestMembersComeBack(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a, b := c.newMember("a"), c.newMember("b")
	for _, m := range c.members {
		c.start(m, "3.4", "new")
	}
	c.mustServe(a)
	c.check(a, toNewest...).want(t, "", "", false)
	c.restore(a)
	c.start(a, "3.5.16", "existing")
	c.mustServe(a)
	c.check(a, toNewest...).want(t, "", "would bring back members that were removed", false)
	c.check(a, "3.6.16").want(t, "would bring back members that were removed", "", false)
	a.stop()
	before := t.TempDir()
	if err := os.CopyFS(before, os.DirFS(a.dir)); err != nil {
		t.Fatal(err)
	}
	c.restart(a, "3.6")
	c.mustListen(a)
	if n := len(c.list(a)); n != 2 {
		t.Errorf("3.6 lists %d members, want 2: %s comes back", n, b.name)
	}
	a.stop()
	if err := os.RemoveAll(a.dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(before, a.dir); err != nil {
		t.Fatal(err)
	}
	for _, release := range []string{"3.5", "3.6"} {
		c.restart(a, release)
		c.mustServe(a)
	}
	if n := len(c.list(a)); n != 1 {
		t.Errorf("after a later 3.5, 3.6 lists %d members, want 1", n)
	}
}

// TestRemovedID restores a member that had been removed. Until 3.5 it takes part again.
func TestRemovedID(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a, b := c.newMember("a"), c.newMember("b")
	for _, m := range c.members {
		c.start(m, "3.4", "new")
	}
	c.mustServe(a)
	c.remove(b)
	c.restore(a, b)
	for _, m := range c.members {
		c.start(m, "3.5", "existing")
	}
	c.mustServe(b)
	c.check(a, "3.6.16").want(t, "would shut down member b (", "", false)
	c.check(b, "3.6.16").want(t, "", "", false)
	c.restart(a, "3.6")
	c.mustEnd(b, "the member has been permanently removed from the cluster")
	c.restart(a, "3.5")
	c.restart(b, "3.5")
	c.mustServe(b)
	c.remove(b)
	b.stop()
	c.members = []*member{a}
	b = c.addPromoted("b", "3.5")
	if _, err := a.dial(t).Defragment(soon(t), a.client); err != nil { // it commits the promotion to the database
		t.Fatal(err)
	}
	c.check(a, "3.6.16").want(t, "", "", false)
	c.restart(a, "3.6")
	c.mustServe(a)
	c.mustServe(b)
}

// TestMarkedRemoved has members that nothing was written to since they were added. At its first
// start, the newest 3.5 replays all of the log, and marks them as removed. With a raft snapshot
// of 3.4 it does not.
func TestMarkedRemoved(t *testing.T) {
	t.Parallel()
	for _, cleared := range []bool{false, true} {
		c := &cluster{t: t}
		a, b := c.newMember("a"), c.newMember("b")
		for _, m := range c.members {
			c.start(m, "3.4", "new")
		}
		c.mustServe(a)
		var problems []string
		for _, m := range c.members {
			if cleared {
				c.clearLog(m, "3.4")
			}
			c.restart(m, "3.5")
			c.mustServe(m)
			problems = append(problems, c.check(m, "3.6.16").Problems...)
		}
		if marked := strings.Contains(strings.Join(problems, "\n"), "would shut down member "); marked == cleared {
			t.Errorf("with a raft snapshot %t: got problems %q", cleared, problems)
		}
		if cleared {
			c.restart(a, "3.6")
			c.mustServe(a)
			c.mustServe(b)
		}
	}
}

// TestAPI2 has keys of API 2, first in the raft snapshot, and in the end only in the log.
func TestAPI2(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.4", "new", "--enable-v2") // which writes requests in another form
	c.mustServe(a)
	c.check(a, toNewest...).want(t, "etcd 3.6 does not have --enable-v2", "", false)
	key := func(method, name string) {
		t.Helper()
		r, err := http.NewRequestWithContext(soon(t), method, a.client+"/v2/keys/"+name, strings.NewReader(url.Values{"value": {"x"}}.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode >= 300 {
			t.Fatalf("%s %s: %s", method, name, answer.Status)
		}
	}
	key("PUT", "app/one")
	c.check(a, toNewest...).want(t, "has v2 API keys: /app/one. ", "", true)
	c.restart(a, "3.5", "--enable-v2")
	c.mustServe(a)
	key("PUT", "app/two")
	c.check(a, toNewest...).want(t, "has v2 API keys: /app/one, /app/two. ", "", true)
	c.mustFail(a, "3.6", "detected disallowed v2 WAL")
	c.clearLog(a, "3.5")
	c.check(a, toNewest...).want(t, "has v2 API keys: /app/one, /app/two. ", "", true)
	c.mustFail(a, "3.6", "detected disallowed custom content in v2store")
	c.restart(a, "3.5", "--enable-v2")
	c.mustServe(a)
	key("DELETE", "app?recursive=true")
	c.restart(a, "3.5")
	c.mustServe(a)
	c.check(a, toNewest...).want(t, "", "still has v2 API requests", true)
	c.clearLog(a, "3.5")
	c.check(a, toNewest...).want(t, "", "", false)
	c.restart(a, "3.6")
	c.mustServe(a)
}

// TestOldRequests upgrades a member that has nothing but what 3.5 itself writes into the log.
func TestOldRequests(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.5", "new")
	c.mustServe(a)
	c.check(a, "3.6.16").want(t, "", "", false)
	c.restart(a, "3.6")
	c.mustServe(a)
	c.check(a, "3.7.3").want(t, "", "etcd 3.7 would not start", true)
	c.clearLog(a, "3.6")
	c.check(a, "3.7.3").want(t, "", "", false)
	c.restart(a, "3.7")
	c.mustServe(a)
}

// TestOldRequestsAreSkipped: since 3.7.4, the same member needs no raft snapshot.
func TestOldRequestsAreSkipped(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	a := c.newMember("a")
	c.start(a, "3.5", "new")
	c.mustServe(a)
	c.restart(a, "3.6")
	c.mustServe(a)
	c.check(a, "3.7.3").want(t, "", "etcd 3.7 would not start", true)
	c.check(a, "3.7.5").want(t, "", "", false)
	c.restart(a, "3.7")
	c.mustServe(a)
}
