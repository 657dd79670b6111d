package killtest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// lostKeys is a scenario in which the keys below lost/ are deleted.
type lostKeys struct {
	*scenario
	values map[string]string
}

var restoreKeys = []string{"run", "restore-keys", "--yes", "--var", "prefix=lost/"}

func newLostKeys(t *testing.T, etcd string, count int) lostKeys {
	s := lostKeys{newScenarioOn(t, sandbox.Options{Members: 3, Etcd: etcd}), map[string]string{}}
	for i := range count {
		s.values[fmt.Sprintf("lost/%d/%d%s", i%7, i, []byte{byte(i)})] = strings.Repeat(fmt.Sprint("\x00\xff", i), i%20)
	}
	s.writeKeys()
	return s
}

func (s *scenario) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s lostKeys) writeKeys() {
	for keys := range slices.Chunk(slices.Collect(maps.Keys(s.values)), 100) {
		var puts []clientv3.Op
		for _, key := range keys {
			puts = append(puts, clientv3.OpPut(key, s.values[key]))
		}
		s.check(s.client.Txn(s.context()).Then(puts...).Commit())
	}
}

// deleteKeys returns the revision of the deletion.
func (s lostKeys) deleteKeys() int64 {
	deleted, err := s.client.Delete(s.context(), "lost/", clientv3.WithPrefix())
	s.check(nil, err)
	return deleted.Header.Revision
}

func (s *scenario) expectEnd(env []string, want int, args ...string) string {
	s.t.Helper()
	code, out := s.etcdplay(env, args...)
	if code != want {
		s.t.Fatalf("%s: %v ends with %d, want %d:\n%s", s.during(), args, code, want, out)
	}
	return out
}

// expectKeys holds that the cluster has exactly these keys, and that another run changes nothing.
func (s lostKeys) expectKeys(want map[string]string) {
	s.t.Helper()
	found, err := s.client.Get(s.context(), "lost/", clientv3.WithPrefix())
	s.check(nil, err)
	got := map[string]string{}
	for _, kv := range found.Kvs {
		got[string(kv.Key)] = string(kv.Value)
	}
	if !maps.Equal(got, want) {
		s.t.Fatalf("%s: the %d keys are not the %d wanted ones", s.during(), len(got), len(want))
	}
	code, out := s.etcdplay(nil, restoreKeys...)
	if code != 0 && !strings.Contains(out, "No key without a lease was deleted") { // a compaction has left no source
		s.t.Fatalf("%s: a second run ends with %d:\n%s", s.during(), code, out)
	}
	if now, err := s.client.Get(s.context(), "any"); err != nil || now.Header.Revision != found.Header.Revision {
		s.t.Fatalf("%s: a second run has written (%v):\n%s", s.during(), err, out)
	}
}

// TestRestoreKeysUnderLoad restores from an encrypted backup and from the history, while a client writes new keys
// and some of the deleted ones.
func TestRestoreKeysUnderLoad(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", releases, func(t *testing.T, release string) {
		s := newLostKeys(t, programtest.Etcd(t, release), 10000)
		key, err := age.GenerateX25519Identity() //lint:ignore SA1019 the keys that users have
		s.check(nil, err)
		inventory, err := os.ReadFile(s.box.Inventory())
		s.check(nil, err)
		dir := t.TempDir()
		s.check(nil, os.WriteFile(dir+"/key", []byte(key.String()), 0o600))
		s.check(nil, os.WriteFile(s.box.Inventory(), fmt.Appendf(inventory, "backup \"here\" {\ndirectory = %q\nrecipients = [%q]\nidentity_files = [%q]\n}\n",
			dir+"/backups", key.Recipient(), dir+"/key"), 0o600))
		s.expectEnd(nil, 0, "run", "backup", "--yes")

		for _, source := range []string{"of backup", "of the cluster's history"} {
			revision := s.deleteKeys()
			if source == "of backup" {
				s.check(s.client.Compact(s.context(), revision))
			}
			watch := s.client.Watch(s.context(), "lost/", clientv3.WithPrefix(), clientv3.WithRev(revision+1))
			writing, stop := context.WithCancel(t.Context())
			failed := make(chan error, 1)
			go func() {
				var err error
				for _, key := range slices.Collect(maps.Keys(s.values))[:2000] {
					if time.Sleep(5 * time.Millisecond); err != nil || writing.Err() != nil {
						break
					}
					s.values[key], s.values[key+"/new"] = source, source
					_, err = s.client.Txn(t.Context()).Then(clientv3.OpPut(key, source), clientv3.OpPut(key+"/new", source)).Commit()
				}
				failed <- err
			}()
			out := s.expectEnd(nil, 0, restoreKeys...)
			stop()
			s.check(nil, <-failed)
			if t.Log(out[strings.LastIndex(out, "Output source"):]); !strings.Contains(out, source) {
				t.Errorf("the source is not a revision %s", source)
			}
			for seen := map[string]string{}; !maps.Equal(seen, s.values); {
				answer, open := <-watch
				if !open {
					t.Fatalf("a watcher has seen %d of %d keys, or other values", len(seen), len(s.values))
				}
				for _, e := range answer.Events {
					seen[string(e.Kv.Key)] = string(e.Kv.Value)
				}
			}
			s.expectKeys(s.values)
		}
	})
}

// TestKillRestoreKeys compacts the history, which is the only source, before each resume.
func TestKillRestoreKeys(t *testing.T) {
	t.Parallel()
	onReleases(t, releases, func(t *testing.T, etcd string, aborts bool) {
		s := newLostKeys(t, etcd, 300)
		s.deleteKeys()
		points := filepath.Join(t.TempDir(), "points")
		s.expectEnd([]string{"ETCDPLAY_KILL_COUNT=" + points}, 0, restoreKeys...)
		text, err := os.ReadFile(points)
		s.check(nil, err)
		names := strings.Split(strings.TrimSpace(string(text)), "\n")
		t.Logf("%d points", len(names))
		for _, n := range sample.Points(t, usualPoints, len(names)) {
			s.during = func() string { return fmt.Sprintf("point %d (%s)", n, names[n-1]) }
			revision, before := s.deleteKeys(), s.runs()
			s.expectEnd([]string{fmt.Sprint("ETCDPLAY_KILL_AT=", n)}, -int(syscall.SIGKILL), restoreKeys...)
			switch isBegun := n > 2; { // the first line of the journal is whole
			case !isBegun:
				s.expectEnd(nil, 0, restoreKeys...)
			case n == len(names): // and the last
			case aborts:
				s.abortNewRun(before)
				s.expectEnd(nil, 0, restoreKeys...)
			default:
				s.check(s.client.Compact(s.context(), revision))
				s.expectEnd(nil, 0, "resume", "--yes")
			}
			s.expectKeys(s.values)
			left, _ := filepath.Glob(filepath.Join(s.state, "etcdplay", "fetched", "*"))
			for _, file := range left {
				if s.check(nil, os.Remove(file)); n > 2 && n < len(names) {
					t.Errorf("%s: %s is left", s.during(), file)
				}
			}
		}
	})
}
