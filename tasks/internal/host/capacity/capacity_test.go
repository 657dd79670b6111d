package capacity

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/world"
)

const mb = 1_000_000

// smallHost is a directory of this machine with little free space.
type smallHost struct {
	conn.Reader
	root string
	free uint64
	err  error
}

func (h *smallHost) FreeBytes(context.Context, string) (uint64, error) { return h.free, h.err }

func (h *smallHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	c.Env = map[string]string{"SANDBOX_ROOT": h.root}
	r, err := h.Reader.Query(ctx, c)
	r.Stdout = []byte(strings.ReplaceAll(string(r.Stdout), "compressing ", "disk ")) // the same result on every file system
	return r, err
}

func TestCheck(t *testing.T) {
	root := t.TempDir()
	for _, file := range []string{"my data/member/snap/db", "my data.failed-1f/member/snap/db"} {
		file = filepath.Join(root, file)
		noise := make([]byte, 2*mb)
		rand.Read(noise)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, noise, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	machine, err := local.Dial("h")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		free      uint64 // in MB; the leader's database and the WAL need 1128
		err       error
		plan      func(*world.World)
		isRefused bool
		want      string
	}{
		"plenty":           {free: 1700},
		"close":            {free: 1128, want: "is tight"},
		"earlier attempt":  {free: 1127, isRefused: true, want: "`rm -r '/my data.failed-1f'`"},
		"old member":       {free: 1125, isRefused: true, want: "`rm -r '/my data.failed-1f' '/my data/member'`"},
		"too small anyway": {free: 1100, isRefused: true, want: "Free up at least 27 MiB"},
		"unreadable":       {err: errors.New("input/output error"), want: "is not checked: The cause: input/output error"},
		"unknown leader":   {free: 1100, plan: func(w *world.World) { w.Cluster.Leader = "" }, want: "is tight"},
		"command":          {free: 1100, plan: func(w *world.World) { w.Host("h").RunsCommand = true }, want: "may make room"},
		"moved":            {free: 1127, plan: func(w *world.World) { w.Host("h").Move("/my data", "/old") }, isRefused: true, want: "Old etcd data"},
		"deleted":          {free: 1127, plan: func(w *world.World) { w.Host("h").Delete("/my data") }, want: "is tight"},
		"unknown snapshot": {free: 1700, plan: func(w *world.World) { w.Replace("", nil) }, want: "is not checked"},
	} {
		w := &world.World{
			Cluster: world.Cluster{Leader: "a", Members: []world.Member{{ID: "a", Size: 1000 * mb}, {ID: "b", Size: 500 * mb}}},
			Hosts:   map[string]*world.Host{},
		}
		if c.plan != nil {
			c.plan(w)
		}
		var got string
		l := engine.Look{Host: &smallHost{machine, root, c.free * mb, c.err}, Warn: func(summary, detail string) { got += summary + ": " + detail }}
		err := Check(t.Context(), l, Member{DataDir: "/my data", WALDir: "/my data/member/wal"}, w)
		if refusal, ok := errors.AsType[*world.Refusal](err); ok {
			got += refusal.Failed[0].Help
		}
		if (err != nil) != c.isRefused || !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %v and %q, want %q", name, err, got, c.want)
		}
	}
}

func TestOnlyCertainShortageIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		member Member
		disk   disk
		want   bool
	}{
		"reserved, as etcd": {disk: disk{hasDatabase: true, free: 900 * mb, reserved: 200 * mb}, want: true},
		"reserved, as root": {member: Member{MayBeRoot: true}, disk: disk{hasDatabase: true, free: 900 * mb, reserved: 200 * mb}},
		"compression":       {disk: disk{hasDatabase: true, free: 900 * mb, compresses: true}},
		"one WAL file":      {disk: disk{hasWAL: true, free: 70 * mb}},
		"no WAL file":       {disk: disk{hasWAL: true, free: 60 * mb}, want: true},
		"unread settings":   {member: Member{IsAssumed: true}, disk: disk{hasDatabase: true, hasWAL: true, free: 1010 * mb}},
	} {
		s := survey{member: c.member, database: database{least: 1000 * mb}}
		if got := s.isTooSmall(c.disk) && s.findDoubt(c.disk) == ""; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestRecoveryKeepsOldData(t *testing.T) {
	old := []entry{{kind: "data", path: "/data/member", bytes: 500 * mb}}
	if chosen, _ := new(survey).chooseOldData(disk{old: old}, mb); len(chosen) > 0 {
		t.Errorf("got %v, want nothing: it may be the last copy", chosen)
	}
}

func TestAdviceNamesDataOfRestore(t *testing.T) {
	host, err := local.Dial("h")
	if err != nil {
		t.Fatal(err)
	}
	s := survey{Host: host, database: database{least: mb, isLive: true}}
	for dir, want := range map[string]bool{"/data.before-20270102T073705Z-c118": true, "/data.failed-1f": false} {
		got := s.advise(disk{hasDatabase: true, old: []entry{{kind: "leftover", path: dir, bytes: mb}}})
		if strings.Contains(got, "undo-restore") != want {
			t.Errorf("got %q, want undo-restore to be named: %t", got, want)
		}
	}
}
