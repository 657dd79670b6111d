// Package snaptest gives tests a genuine etcd, its snapshots and data directories, and hosts that fail on demand. It
// must not know task types, and only tests import it.
package snaptest

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	clientsnapshot "go.etcd.io/etcd/client/v3/snapshot"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// server is a genuine etcd of one member in this process.
type server struct {
	Dir, peer, Client string
	Etcd              *embed.Etcd
}

// Stop stops etcd. It may be called again.
func (s *server) Stop() {
	if s.Etcd != nil {
		s.Etcd.Close()
		s.Etcd = nil
	}
}

// Dial returns a client. user is empty, or a name and a password.
func (s *server) Dial(t testing.TB, user ...string) *clientv3.Client {
	t.Helper()
	cfg := clientv3.Config{Endpoints: []string{s.Client}, DialTimeout: 10 * time.Second, Logger: zap.NewNop()}
	if len(user) > 0 {
		cfg.Username, cfg.Password = user[0], user[1]
	}
	c, err := clientv3.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// Fill writes n keys, of which the last is deleted again: n+2 revisions.
func (s *server) Fill(t testing.TB, n int) {
	t.Helper()
	c, ctx := s.Dial(t), Within(t, 30*time.Second)
	for i := range n {
		if _, err := c.Put(ctx, fmt.Sprintf("key/%d", i), fmt.Sprintf("value %d", i)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Delete(ctx, fmt.Sprintf("key/%d", n-1)); err != nil {
		t.Fatal(err)
	}
}

// Save has etcd's own client save a snapshot, and has it save another until that
// tells its version: a new cluster writes the version down after a moment.
func (s *server) Save(t testing.TB, path string) {
	t.Helper()
	cfg := clientv3.Config{Endpoints: []string{s.Client}, Logger: zap.NewNop()}
	for ctx, version := Within(t, 30*time.Second), ""; version == ""; {
		var err error
		if version, err = clientsnapshot.SaveWithVersion(ctx, zap.NewNop(), cfg, path); err != nil {
			t.Fatal(err)
		}
	}
}

// FreeURL is an address that nobody else has: one of its own, since connections
// to an address go out from it too, and would take ports away that are free now.
func FreeURL(t testing.TB) string {
	t.Helper()
	n := given.Add(1)
	host := fmt.Sprintf("127.5.%d.%d", 1+n/250%250, 1+n%250)
	return fmt.Sprintf("http://%s:%d", host, conntest.FreePort(t, host))
}

var given atomic.Int64

// Start starts etcd as member m1 on dir, with what change makes of its settings.
func Start(t testing.TB, dir string, change func(*embed.Config)) *server {
	t.Helper()
	conntest.SkipSlow(t, "starts etcd")
	s := &server{Dir: dir, peer: FreeURL(t), Client: FreeURL(t)}
	cfg := embed.NewConfig()
	cfg.Name, cfg.Dir = "m1", dir
	cfg.TickMs, cfg.ElectionMs = 20, 400
	cfg.UnsafeNoFsync, cfg.BcryptCost = true, 4
	cfg.ZapLoggerBuilder, cfg.LogLevel = embed.NewZapLoggerBuilder(zap.NewNop()), "panic"
	address := func(text string) []url.URL {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		return []url.URL{*u}
	}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = address(s.peer), address(s.peer)
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = address(s.Client), address(s.Client)
	cfg.InitialCluster = "m1=" + s.peer
	if change != nil {
		change(cfg)
	}
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.Etcd = e
	t.Cleanup(s.Stop)
	select {
	case <-e.Server.ReadyNotify():
	case <-time.After(30 * time.Second):
		t.Fatal("etcd does not become ready")
	}
	return s
}

// Within returns a context that ends after d, or with the test.
func Within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Taken is a snapshot of a genuine etcd with ten keys, nine of them live.
func Taken(t testing.TB) string {
	t.Helper()
	s := Start(t, t.TempDir(), nil)
	s.Fill(t, 10)
	path := filepath.Join(t.TempDir(), "backup.db")
	s.Save(t, path)
	s.Stop()
	return path
}

// CopyOf is a snapshot in a directory of its own.
func CopyOf(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(to, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return to
}

// Store writes a file in a directory of its own, and returns its path.
func Store(t testing.TB, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// ChangeText overwrites a text in a file, whose size and inode stay.
func ChangeText(t *testing.T, file, text string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(b, []byte(text)) {
		t.Fatalf("%s has no %q: %v", file, text, err)
	}
	if err := os.WriteFile(file, bytes.ReplaceAll(b, []byte(text), bytes.ToUpper([]byte(text))), 0o600); err != nil {
		t.Fatal(err)
	}
}

// MakeLargeData returns the data directory and a snapshot of a genuine etcd whose log has several files and snapshots.
func MakeLargeData(t *testing.T) (dir, file string) {
	t.Helper()
	segment := wal.SegmentSizeBytes
	wal.SegmentSizeBytes = 200_000
	t.Cleanup(func() { wal.SegmentSizeBytes = segment })
	dir, file = filepath.Join(t.TempDir(), "etcd"), filepath.Join(t.TempDir(), "backup.db")
	s := Start(t, dir, func(c *embed.Config) { c.SnapshotCount = 40 })
	s.Fill(t, 30)
	c := s.Dial(t)
	for i := range 75 {
		if _, err := c.Put(Within(t, time.Minute), fmt.Sprint("large/", i%50), strings.Repeat("x", 20_000)); err != nil {
			t.Fatal(err)
		}
	}
	s.Save(t, file)
	s.Stop()
	return dir, file
}

// Genuine is the folder of the programs of one version of etcd.
func Genuine(t *testing.T, version string) string {
	t.Helper()
	dir := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), version)
	if _, err := os.Stat(filepath.Join(dir, "etcd")); os.Getenv("ETCDPLAY_ETCDS") == "" || err != nil {
		conntest.Skip(t, "needs etcd "+version+": make etcds")
	}
	return dir
}

// RunEtcd runs a genuine etcd as member m1 in a process of its own, and waits until it serves.
func RunEtcd(t *testing.T, binary, dataDir string) *clientv3.Client {
	t.Helper()
	client, log := FreeURL(t), &bytes.Buffer{}
	cmd := exec.CommandContext(t.Context(), binary, "--name=m1", "--data-dir="+dataDir, "--heartbeat-interval=10", "--election-timeout=100",
		"--listen-client-urls="+client, "--advertise-client-urls="+client, "--listen-peer-urls=http://127.0.0.1:0",
		"--initial-advertise-peer-urls="+LoopbackPeer, "--initial-cluster=m1="+LoopbackPeer)
	cmd.Env, cmd.Stderr = []string{"ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH}, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, ended := context.WithCancel(Within(t, time.Minute))
	var running sync.WaitGroup
	running.Go(func() {
		_ = cmd.Wait() // the end of the test kills it
		ended()
	})
	t.Cleanup(func() {
		running.Wait()
		if t.Failed() {
			t.Logf("the log of etcd:\n%s", log)
		}
	})
	c := (&server{Client: client}).Dial(t)
	for {
		one, cancel := context.WithTimeout(ctx, time.Second)
		_, err := c.Get(one, "x")
		cancel()
		if err == nil {
			return c
		}
		if !engine.Sleep(ctx, 20*time.Millisecond) {
			t.Fatalf("etcd does not serve: %v", err)
		}
	}
}

// LoopbackPeer is the peer URL that RunEtcd advertises. A single member does not use it.
const LoopbackPeer = "http://127.5.0.1:2380"
