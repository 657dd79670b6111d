package killtest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// recorded is a scenario with a recorder at its usual pace, and the state of the keys below w/ after each write.
type recorded struct {
	*scenario
	backups  string // the directory
	recorder *exec.Cmd
	writes   []acknowledged
}

type acknowledged struct {
	at       time.Time
	revision int64
	keys     map[string]string
}

func newRecorded(t *testing.T, o sandbox.Options) *recorded {
	s := newScenarioOn(t, o)
	return recordWith(s, s.exe)
}

// recordWith starts the recorder of a program, and waits until it records.
func recordWith(on *scenario, exe string) *recorded {
	t := on.t
	s := &recorded{scenario: on, backups: t.TempDir()}
	inventory, err := os.ReadFile(s.box.Inventory())
	s.check(nil, err)
	s.check(nil, os.WriteFile(s.box.Inventory(), fmt.Appendf(inventory, "backup \"here\" {\ndirectory = %q\n}\n", s.backups), 0o600))
	s.recorder = exec.Command(exe, "record", "-i", s.box.Inventory())
	s.recorder.Env, s.recorder.Stderr = append(os.Environ(), "XDG_STATE_HOME="+s.state), t.Output()
	s.check(nil, s.recorder.Start())
	t.Cleanup(s.killRecorder)
	for limit := time.Now().Add(rig.Scale(2 * time.Minute)); ; time.Sleep(500 * time.Millisecond) {
		if _, out := s.etcdplay(nil, "backups", "-i", s.box.Inventory()); strings.Contains(out, " recording ") {
			return s
		} else if time.Now().After(limit) {
			t.Fatalf("the recorder has not begun:\n%s", out)
		}
	}
}

func (s *recorded) killRecorder() {
	_ = s.recorder.Process.Kill() // it may have been killed before
	_ = s.recorder.Wait()
}

// write makes puts with and without a lease, transactions and range deletions, for some time.
func (s *recorded) write(d time.Duration) {
	lease, err := s.client.Grant(s.context(), 3600)
	s.check(nil, err)
	keys := map[string]string{}
	for i, limit := 0, time.Now().Add(d); time.Now().Before(limit); i++ {
		key, other, value := fmt.Sprintf("w/%d/%d", i%5, i%17), fmt.Sprintf("w/leased/%d", i%3), fmt.Sprint(i)
		changes := []clientv3.Op{clientv3.OpPut(other, value, clientv3.WithLease(lease.ID))}
		keys[other] = value
		if prefix := fmt.Sprintf("w/%d/", i%5); i%11 == 0 {
			changes = append(changes, clientv3.OpDelete(prefix, clientv3.WithPrefix()))
			maps.DeleteFunc(keys, func(name, _ string) bool { return strings.HasPrefix(name, prefix) })
		} else {
			changes, keys[key] = append(changes, clientv3.OpPut(key, value)), value
		}
		answer, err := s.client.Txn(s.context()).Then(changes...).Commit()
		if err != nil { // an election on a busy machine. It is not known whether the write was made, so no later state is
			s.t.Logf("the writer ends after %d writes: %v", i, err)
			return
		}
		s.writes = append(s.writes, acknowledged{time.Now(), answer.Header.Revision, maps.Clone(keys)})
		time.Sleep(20 * time.Millisecond)
	}
}

// TestRepairFromRecording destroys all disks, at the moment at which the recorder is killed.
func TestRepairFromRecording(t *testing.T) {
	t.Parallel()
	sample.Each(t, "etcd", releases, func(t *testing.T, release string) {
		s := newRecorded(t, sandbox.Options{Members: 3, Etcd: programtest.Etcd(t, release)})
		s.destroyAndRepair()
	})
}

// TestReleasedSegments repairs a cluster from what the recorder of the latest release has stored.
func TestReleasedSegments(t *testing.T) {
	conntest.SkipSlow(t, "builds a release, and starts etcd")
	t.Parallel()
	exe := released.Program(t)
	recordWith(newScenarioOn(t, sandbox.Options{Members: 3}), exe).destroyAndRepair()
}

// destroyAndRepair writes, loses the recorder and all disks, and compares the repaired cluster with the writer's log.
func (s *recorded) destroyAndRepair() {
	t := s.t
	mostLost := rig.Scale(15 * time.Second)
	s.write(mostLost + 4*time.Second)
	s.killRecorder()
	destroyed := time.Now()
	for _, h := range s.box.Hosts() {
		s.destroyDisk(h.Name)
	}
	code, out := s.etcdplay(nil, "repair", "-i", s.box.Inventory(), "--yes", "--confirm", "lose what nobody can count")
	if code != 0 || !strings.Contains(out, "at=latest") {
		t.Fatalf("repair ends with %d, or has not used the recording:\n%s", code, out)
	}
	found, err := s.client.Get(s.context(), "w/", clientv3.WithPrefix())
	s.check(nil, err)
	got, last := map[string]string{}, int64(0)
	for _, kv := range found.Kvs {
		got[string(kv.Key)], last = string(kv.Value), max(last, kv.ModRevision)
		if isLeased := strings.HasPrefix(string(kv.Key), "w/leased/"); isLeased {
			s.expectTTL(clientv3.LeaseID(kv.Lease), 3600)
		}
	}
	i := slices.IndexFunc(s.writes, func(w acknowledged) bool { return w.revision == last })
	if i < 0 || !maps.Equal(got, s.writes[i].keys) {
		t.Fatalf("the keys are not those of revision %d:\n%v\n%s", last, got, out)
	}
	if lost := s.writes[i+1:]; len(lost) > 0 {
		age := destroyed.Sub(lost[0].at)
		t.Logf("%d of %d writes are lost, the oldest of %s before", len(lost), len(s.writes), age)
		if age > mostLost {
			t.Errorf("want none older than %s", mostLost)
		}
	}
}

// destroyDisk leaves nothing but garbage in a member's database and WAL. Wreck alone spares most of each file, and
// depending on the order of the pages, a salvage then recovers more than the recording has.
func (s *recorded) destroyDisk(host string) {
	const garbage = 4096 // bytes that Wreck has overwritten
	s.check(nil, s.box.Wreck(s.context(), host))
	member := filepath.Join(s.box.HostRoot(host), s.box.DataDir(), "member")
	files, err := filepath.Glob(filepath.Join(member, "wal", "*.wal"))
	s.check(nil, err)
	for _, file := range append(files, filepath.Join(member, "snap", "db")) {
		s.check(nil, os.Truncate(file, garbage))
	}
}

func (s *recorded) expectTTL(id clientv3.LeaseID, want int64) {
	s.t.Helper()
	lease, err := s.client.TimeToLive(context.Background(), id)
	if s.check(nil, err); lease.GrantedTTL != want {
		s.t.Errorf("lease %x was granted with %d s, want %d", id, lease.GrantedTTL, want)
	}
}
