package save

import (
	"context"
	"io/fs"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

func TestHealthyMembers(t *testing.T) {
	c := world.Cluster{Known: true, Leader: "a"}
	for name := range strings.FieldsSeq("a b c silent behind damaged learner") {
		m := world.Member{ID: name, Name: name, Host: "host-" + name, Health: world.Healthy, Endpoint: "http://" + name}
		switch name {
		case "silent":
			m.Health, m.Endpoint = world.Unhealthy, ""
		case "behind":
			m.Lag = world.MaxLag + 1
		case "damaged":
			c.Alarms = append(c.Alarms, world.Alarm{Member: name, Kind: world.Corrupt})
		case "learner":
			m.Learner = true
		}
		c.Members = append(c.Members, m)
	}
	for prefer, want := range map[string]string{
		"":            "b (follower), c (follower), a (leader), learner (learner)",
		"host-a":      "a (leader), b (follower), c (follower), learner (learner)",
		"host-silent": "b (follower), c (follower), a (leader), learner (learner)",
	} {
		var got []string
		for _, m := range healthyMembers(c, prefer) {
			got = append(got, m.String())
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("with %q preferred: got %v, want %s", prefer, got, want)
		}
	}
}

// TestSaveFirst saves a member that hangs in the middle of its snapshot: the next one is saved. A
// directory that is missing here is no reason to try another one.
func TestSaveFirst(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 400)
	real := strings.TrimPrefix(s.Client, "http://")
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := snaptest.Dialer(ctx, real)
		if err != nil || addr == real {
			return c, err
		}
		left := &atomic.Int64{}
		left.Store(20000)
		return &hangs{c, left}, nil
	}
	var said []string
	l := engine.Look{RunID: snaptest.RunID, Say: func(format string, args ...any) { said = append(said, format) }}
	tried := 0
	save := func(ctx context.Context, q saveRequest) (snaprecord.Record, error) {
		tried++
		q.Patience = min(q.Patience, 200*time.Millisecond)
		return saveSnapshot(ctx, "", q, dial, func(int64, int64) {}, readPages)
	}
	members := []memberToSave{{Endpoint: "http://hung:2379"}, {Endpoint: s.Client}}
	a := saveArgs{Path: filepath.Join(t.TempDir(), "backup.db")}
	r, err := saveFirst(snaptest.Within(t, 30*time.Second), l, a, saveState{Members: members}, save)
	if err != nil || r.Endpoint != s.Client || tried != 2 {
		t.Errorf("got %+v, %v after %d attempts, %q", r, err, tried, said)
	}
	tried, a.Path = 0, filepath.Join(t.TempDir(), "none", "backup.db")
	if _, err := saveFirst(snaptest.Within(t, 30*time.Second), l, a, saveState{Members: members[1:]}, save); !isFileError(err) || tried != 1 {
		t.Errorf("without the directory: got %v after %d attempts, want %v", err, tried, fs.ErrNotExist)
	}
}

// hangs is a connection that gives nothing more after so many bytes.
type hangs struct {
	net.Conn
	left *atomic.Int64
}

func (c *hangs) Read(b []byte) (int, error) {
	for c.left.Load() <= 0 {
		time.Sleep(10 * time.Millisecond)
		if err := c.SetReadDeadline(time.Time{}); err != nil { // the connection is closed
			return 0, err
		}
	}
	n, err := c.Conn.Read(b[:min(len(b), 4096)])
	c.left.Add(int64(-n))
	return n, err
}
