package snapshot

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/datadir"
)

// answers is a host that keeps what the verbs have answered.
type answers struct {
	conn.Host
	all []string
}

func (a *answers) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	res, err := a.Host.Query(ctx, c)
	if c.Argv[0] != "/bin/sh" {
		a.all = append(a.all, string(res.Stdout))
	}
	return res, err
}

// changeText overwrites a text in a file, whose size and inode stay.
func changeText(t *testing.T, file, text string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(b, []byte(text)) {
		t.Fatalf("%s has no %q: %v", file, text, err)
	}
	if err := os.WriteFile(file, bytes.ReplaceAll(b, []byte(text), bytes.ToUpper([]byte(text))), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestLargeData reads the data and a snapshot of a genuine etcd whose log has several files and snapshots.
func TestLargeData(t *testing.T) {
	segment := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = 200_000
	t.Cleanup(func() { wal.SegmentSizeBytes = segment })
	dir, file := filepath.Join(t.TempDir(), "etcd"), filepath.Join(t.TempDir(), "backup.db")
	s := start(t, dir, func(c *embed.Config) { c.SnapshotCount = 40 })
	s.fill(t, 30)
	c := s.dial(t)
	for i := range 75 {
		if _, err := c.Put(within(t, time.Minute), fmt.Sprint("large/", i%50), strings.Repeat("x", 20_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.save(t, file)
	s.stop()
	host := &answers{Host: here(t)}
	l := engine.Look{Host: host, Kept: &engine.Kept{}, Say: func(string, ...any) {}}

	t.Run("snapshot is checked once", func(t *testing.T) {
		if c := findChecked(t.Context(), l, file, false); c != nil {
			t.Errorf("before the check: got %+v", c)
		}
		want, err := etcdutl.NewV3(zap.NewNop()).Status(file)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			got, err := observeStatus(t.Context(), l, statusArgs{Path: file})
			if err != nil || got.Hash != fmt.Sprintf("%x", want.Hash) || got.Revision != want.Revision || got.TotalKeys != int64(want.TotalKey) || got.Version != want.Version {
				t.Errorf("got %+v, %v; etcdutl says %+v", got, err, want)
			}
		}
		if len(host.all) != 1 || findChecked(t.Context(), l, file, false) == nil {
			t.Errorf("it was read %d times, or is not known to be intact", len(host.all))
		}
		changeText(t, file, "value 17")
		if _, err := observeStatus(t.Context(), l, statusArgs{Path: file}); err == nil || findChecked(t.Context(), l, file, false) != nil {
			t.Errorf("a changed file passes: %v", err)
		}
	})

	t.Run("data is read once", func(t *testing.T) {
		read := func(again bool) datadir.Observation {
			t.Helper()
			h, err := readDataDirOnce(t.Context(), l, datadir.Request{DataDir: dir})
			if answer := host.all[len(host.all)-1]; err != nil || strings.Contains(answer, `"exists":true`) != again {
				t.Fatalf("got %s, %v; want that it is read: %t", answer, err, again)
			}
			return h
		}
		first := read(true)
		if second := read(false); !reflect.DeepEqual(first, second) || first.KeysHash == "" {
			t.Errorf("got %+v, then %+v", first, second)
		}
		changeText(t, filepath.Join(dir, databaseIn), "value 17")
		if h := read(true); h.KeysHash == first.KeysHash {
			t.Error("a changed database has the same hash")
		}
		logs, _ := filepath.Glob(filepath.Join(dir, "member/wal/*.wal")) // the pattern is valid
		changeText(t, logs[0], "value 17")
		if h := read(true); h.LogReadable {
			t.Error("a damaged log is readable")
		}
	})
}
