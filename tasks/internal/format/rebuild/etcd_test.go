package rebuild

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// server is a genuine etcd with one member, and a client of it.
type server struct {
	*clientv3.Client
	url  string
	stop func()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// findRelease returns the directory with the binaries of a release, such as 3.6.
func findRelease(t testing.TB, release string) string {
	conntest.SkipSlow(t, "starts etcd")
	dir := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), release)
	if _, err := os.Stat(filepath.Join(dir, "etcd")); os.Getenv("ETCDPLAY_ETCDS") == "" || err != nil {
		conntest.Skip(t, "ETCDPLAY_ETCDS has no etcd "+release+"; make test-all sets it")
	}
	return dir
}

// startServer starts a release without fsync. With a snapshot, etcd's own tool restores that first, with more flags.
func startServer(t testing.TB, release, snapshot string, more ...string) *server {
	t.Helper()
	bin, data := findRelease(t, release), filepath.Join(t.TempDir(), "data")
	urls := [2]string{snaptest.FreeURL(t), snaptest.FreeURL(t)}
	member := []string{"--name=one", "--data-dir=" + data, "--initial-cluster=one=" + urls[1], "--initial-advertise-peer-urls=" + urls[1]}
	if snapshot != "" {
		tool := filepath.Join(bin, "etcdutl")
		switch {
		case release == "3.4" && len(more) == 0:
			tool = filepath.Join(bin, "etcdctl")
		case release == "3.4": // only its last patches can raise the revision
			tool = filepath.Join(findRelease(t, "3.5"), "etcdutl")
		}
		out, err := exec.Command(tool, append(append([]string{"snapshot", "restore", snapshot}, member...), more...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", tool, err, out)
		}
	}
	cmd := exec.Command(filepath.Join(bin, "etcd"), append(member, "--listen-client-urls="+urls[0], "--advertise-client-urls="+urls[0],
		"--listen-peer-urls="+urls[1], "--unsafe-no-fsync", "--heartbeat-interval=10", "--election-timeout=100", "--logger=zap", "--log-level=panic")...)
	cmd.Stderr = os.Stderr
	onhost.EndWithParent(cmd)
	must(t, cmd.Start())
	client, err := clientv3.New(clientv3.Config{Endpoints: urls[:1], Logger: zap.NewNop()})
	s := &server{Client: client, url: urls[0]}
	s.stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
		_ = os.RemoveAll(data) // or the end of the test does it
	})
	t.Cleanup(s.stop)
	must(t, err)
	t.Cleanup(func() { client.Close() })
	await(t, "etcd serves", func() bool {
		c, err := net.Dial("tcp", urls[0][len("http://"):])
		if err != nil {
			return false
		}
		c.Close()
		client.ActiveConnection().ResetConnectBackoff()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = client.Get(ctx, "any")
		return err == nil
	})
	return s
}

func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for limit := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("after a minute, it does not hold that %s", what)
		}
	}
}

// save returns the path of a new snapshot.
func (s *server) save(t testing.TB) string {
	t.Helper()
	from, err := s.Snapshot(t.Context())
	must(t, err)
	defer from.Close()
	content, err := io.ReadAll(from)
	must(t, err)
	path := filepath.Join(t.TempDir(), "backup.db")
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

// state is the answer of HashKV for the present.
type state struct {
	revision, compacted int64
	hash                uint32
}

func (s *server) readState(t testing.TB) state {
	t.Helper()
	answer, err := s.HashKV(t.Context(), s.url, 0)
	must(t, err)
	return state{answer.Header.Revision, answer.CompactRevision, answer.Hash}
}
