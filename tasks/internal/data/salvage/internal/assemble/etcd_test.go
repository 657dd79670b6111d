package assemble

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

var testedReleases = []string{"3.4", "3.5", "3.6", "3.7"}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(Verbs(), os.Args[2:]))
	}
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return content
}

func writeFile(t testing.TB, path string, content []byte) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

func findEtcd(t testing.TB, release string) string {
	conntest.SkipSlow(t, "starts etcd")
	binary := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), release, "etcd")
	if _, err := os.Stat(binary); err != nil {
		conntest.Skip(t, "ETCDPLAY_ETCDS has no etcd "+release+"; make test-all sets it")
	}
	return binary
}

// server is a genuine etcd with one member.
type server struct {
	address string
	kill    func()
}

// startServer returns nil if etcd exits, or does not serve in time.
func startServer(t testing.TB, binary, dir string, patience time.Duration, flags ...string) *server {
	url := snaptest.FreeURL(t)
	ctx, cancel := context.WithCancel(t.Context())
	cmd := exec.CommandContext(ctx, binary, append(flags, "--data-dir="+dir, "--listen-client-urls="+url, "--advertise-client-urls="+url,
		"--listen-peer-urls=http://127.0.0.1:0", "--unsafe-no-fsync", "--heartbeat-interval=10", "--election-timeout=100", "--bcrypt-cost=4",
		"--logger=zap", "--log-level=panic")...)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	onhost.EndWithParent(cmd)
	must(t, cmd.Start())
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // it is killed, or refuses damaged data
		cancel()
		close(ended)
	}()
	s := &server{strings.TrimPrefix(url, "http://"), func() {
		cancel()
		<-ended
	}}
	t.Cleanup(s.kill)
	waiting, stop := context.WithTimeout(ctx, patience)
	defer stop()
	for ; waiting.Err() == nil; time.Sleep(10 * time.Millisecond) {
		request, _ := http.NewRequestWithContext(waiting, http.MethodGet, url+"/version", nil) // the URL is valid
		if response, err := http.DefaultClient.Do(request); err == nil {
			must(t, response.Body.Close())
			return s
		}
	}
	s.kill()
	t.Logf("etcd does not serve (%v): %s", cmd.ProcessState, &output)
	return nil
}

// connect logs in unless user is "". Each user's password is its name.
func (s *server) connect(t testing.TB, user string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.address}, Username: user, Password: user, Logger: zap.NewNop()})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}
