package cluster

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	bolt "go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// TestConditions takes one genuine cluster through what a member can have while it
// serves: alarms, the name of another one, other data. Then it is made to run on
// the data of another cluster.
func TestConditions(t *testing.T) {
	t.Parallel()
	c := boot(t, 3)
	for _, k := range []string{"one", "two", "three"} {
		if _, err := c.client().Put(within(t, restartFor), k, "some value"); err != nil {
			t.Fatal(err)
		}
	}
	c.alarms()
	c.twins()
	c.diverged()
	c.foreign()
}

// restartFor is what a step on a busy machine may take.
const restartFor = time.Minute

// health is what etcd_health says, with the comparison of data if hash is true.
func (c *cluster) health(hash bool) HealthResults {
	c.t.Helper()
	h := hash
	s, err := connect.Observe(etcdclient.For, observeHealth)(within(c.t, restartFor), c.look(), HealthArgs{Hash: &h})
	if err != nil {
		c.t.Fatal(err)
	}
	return newHealthResults(s)
}

// alarm raises or disarms an alarm as etcd does: over its own API.
func (c *cluster) alarm(action pb.AlarmRequest_AlarmAction, member uint64, kind pb.AlarmType) {
	c.t.Helper()
	cl := c.client()
	if _, err := pb.NewMaintenanceClient(cl.ActiveConnection()).Alarm(within(c.t, restartFor), &pb.AlarmRequest{Action: action, MemberID: member, Alarm: kind}); err != nil {
		c.t.Fatal(err)
	}
}

// alarms: whoever has raised one, every member serves and counts for the quorum,
// the alarm is named with what cures it, and no door opens that a lost quorum opens.
func (c *cluster) alarms() {
	c.t.Helper()
	ids := make([]uint64, len(c.nodes))
	for i, n := range c.nodes {
		ids[i] = uint64(n.etcd.Server.MemberID())
	}
	const gone = 0xabc
	for _, x := range []struct {
		name    string
		raised  []uint64
		kind    pb.AlarmType
		healthy int
		alarm   string
		cure    string
	}{
		{"one full", ids[:1], pb.AlarmType_NOSPACE, 2, "a: NOSPACE", " compact 4`, "},
		{"two full", ids[:2], pb.AlarmType_NOSPACE, 1, "b: NOSPACE", " defrag --cluster`, "},
		{"all full", ids, pb.AlarmType_NOSPACE, 0, "c: NOSPACE", " alarm disarm"},
		{"corrupt, raised by none", []uint64{0}, pb.AlarmType_CORRUPT, 3, "no member: CORRUPT", "even_if_healthy=true"},
		{"of one that is gone", []uint64{gone}, pb.AlarmType_NOSPACE, 3, "abc (no longer a member): NOSPACE", " alarm disarm"},
	} {
		for _, id := range x.raised {
			c.alarm(pb.AlarmRequest_ACTIVATE, id, x.kind)
		}
		r := c.health(true)
		problems := strings.Join(r.Problems, "\n")
		if r.OK || !r.Quorum || len(r.Healthy) != x.healthy || !*r.HashEqual || !slices.Contains(r.Alarms, x.alarm) || !strings.Contains(problems, x.cure) {
			c.t.Errorf("%s: got %+v", x.name, r)
		}
		for _, m := range r.Members {
			if !m.Serves {
				c.t.Errorf("%s: %s does not serve", x.name, m.Name)
			}
		}
		all := "all"
		if _, err := connect.Observe(etcdclient.For, observeHealth)(within(c.t, restartFor), c.look(), HealthArgs{Require: &all}); err == nil || !strings.Contains(err.Error(), x.cure) {
			c.t.Errorf("%s: all required: got %v", x.name, err)
		}
		w := &world.World{Cluster: etcdclient.Survey(within(c.t, restartFor), c.look(), nil)}
		if err := w.Cluster.MayReplace([]world.HostEvidence{{Host: "host-a", Looked: true, Masked: true}}, false).Err(); err == nil {
			c.t.Errorf("%s: the cluster may be replaced as one without a quorum", x.name)
		}
		if err := w.Cluster.MayRemove(w.Cluster.OnHost("host-a").ID, false).Err(); err == nil {
			c.t.Errorf("%s: a member that serves may be removed without consent", x.name)
		}
		if err := w.Cluster.MayStop("host-a", "etcd.service", false).Err(); err != nil {
			c.t.Errorf("%s: the first of three may not be stopped: %v", x.name, err)
		}
		w.SetUnit("host-a", "etcd.service", "stopped")
		if err := w.Cluster.MayStop("host-b", "etcd.service", false).Err(); err == nil {
			c.t.Errorf("%s: two of three may be stopped", x.name)
		}
		for _, id := range x.raised {
			c.alarm(pb.AlarmRequest_DEACTIVATE, id, x.kind)
		}
	}
	if r := c.health(true); !r.OK || len(r.Problems) > 0 {
		c.t.Errorf("with all alarms disarmed: got %+v", r)
	}
}

// twins: a member that has the name of another one is told from it by its ID, and
// a new member can still join.
func (c *cluster) twins() {
	c.t.Helper()
	b, twin := c.nodes[1], c.nodes[2]
	twin.stop()
	twin.published = "b"
	twin.start(c.t, "b="+twin.peer, "existing")
	c.eventually("two members called b", func() bool { return strings.Join(c.health(false).Healthy, " ") == "a b b" })
	id := memberlist.HexID(uint64(b.etcd.Server.MemberID()))
	b.stop()
	r := c.health(false)
	for _, m := range r.Members {
		if m.Serves != (m.ID != id) {
			c.t.Errorf("b with ID %s is down: got %+v", id, r.Members)
		}
	}
	if len(r.Problems) != 1 || !strings.HasPrefix(r.Problems[0], "b ("+id+") ") || !strings.HasSuffix(r.Problems[0], "`etcdplay check`") {
		c.t.Errorf("one b is down: got %q", r.Problems)
	}
	b.start(c.t, "b="+b.peer, "existing")
	c.eventually("both up", func() bool { return c.health(false).OK })

	n := c.newNode("d")
	added := c.act(memberAddType(etcdclient.SettleFor), map[string]cty.Value{"name": str("d"), "peer_urls": strs(n.peer)})
	n.start(c.t, texts(added, "initial_cluster"), "existing")
	if !slices.Equal(c.health(false).Learners, []string{"d"}) {
		c.t.Errorf("beside two members of one name, d did not join: got %+v", c.health(false))
	}
	c.act(memberRemoveType(etcdclient.SettleFor), map[string]cty.Value{"id": added.GetAttr("id")})
	n.stop()
	c.nodes = c.nodes[:3]
}

// diverged: the member whose data differs is named, also where it only lacks the
// last write, which no comparison at an earlier revision shows.
func (c *cluster) diverged() {
	c.t.Helper()
	n := c.nodes[2]
	says := map[string]string{"another value": "has different data", "a write less": "has lost writes: it lacks 1 revision"}
	spoils := map[string]func(b *bolt.Bucket, last, value []byte) error{
		"another value": func(b *bolt.Bucket, last, value []byte) error {
			return b.Put(last, bytes.Replace(value, []byte("some"), []byte("SOME"), 1))
		},
		"a write less": func(b *bolt.Bucket, last, _ []byte) error { return b.Delete(last) },
	}
	for _, name := range []string{"another value", "a write less"} { // a lost write would hide the other value
		n.stop()
		db, err := bolt.Open(filepath.Join(n.dir, "member", "snap", "db"), 0o600, nil)
		if err != nil {
			c.t.Fatal(err)
		}
		err = db.Update(func(tx *bolt.Tx) error {
			b := tx.Bucket([]byte("key"))
			last, value := b.Cursor().Last()
			return spoils[name](b, bytes.Clone(last), bytes.Clone(value))
		})
		if err := errors.Join(err, db.Close()); err != nil {
			c.t.Fatal(err)
		}
		n.start(c.t, "b="+n.peer, "existing")
		c.eventually("the comparison", func() bool {
			r := c.health(true)
			return len(r.Healthy)+len(r.Lacking) == 3 && len(r.Problems) == 1 && !*r.HashEqual
		})
		r := c.health(true)
		if len(r.Problems) != 1 || !strings.Contains(r.Problems[0], says[name]) || !strings.HasSuffix(r.Problems[0], "--var failed=host-c --var even_if_healthy=true`") {
			c.t.Errorf("%s: got %q", name, r.Problems)
		}
	}
}

// foreign: a member that runs on the data of another cluster is named, the others
// go on as the cluster that is meant, and a change reaches that one.
func (c *cluster) foreign() {
	c.t.Helper()
	n := c.nodes[2]
	id := memberlist.HexID(uint64(n.etcd.Server.MemberID()))
	n.stop()
	n.dir = c.t.TempDir()
	n.start(c.t, "b="+n.peer, "new")
	r := c.health(false)
	if r.OK || !r.Quorum || len(r.Problems) != 1 || !strings.Contains(r.Problems[0], "runs on the data of another cluster") || !strings.HasSuffix(r.Problems[0], "--var failed=host-c`") {
		c.t.Errorf("on the data of another cluster: got %+v", r)
	}
	acc, err := etcdclient.New(c.look(), etcdclient.Reach{})
	if err != nil {
		c.t.Fatal(err)
	}
	for range 5 {
		if l, err := acc.ReadAgreedList(within(c.t, restartFor)); err != nil || len(l.Members) != 3 {
			c.t.Fatalf("the member list: got %+v, %v", l, err)
		}
	}
	remove := memberRemoveType(etcdclient.SettleFor)
	c.act(remove, map[string]cty.Value{"id": str(id)})
	if s := etcdclient.Survey(within(c.t, restartFor), c.look(), nil); !s.Known || len(s.Members) != 2 {
		c.t.Errorf("after its removal: got %+v", s)
	}
}

func (c *cluster) eventually(what string, holds func() bool) {
	c.t.Helper()
	err := engine.Poll(within(c.t, restartFor), connect.MaxPollInterval, func(context.Context) (bool, error) { return holds(), nil })
	if err != nil {
		c.t.Fatalf("%s: %v; got %+v", what, err, c.health(true))
	}
}
