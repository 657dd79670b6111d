package conn_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// distantHost runs queries on this machine, and answers after a delay.
type distantHost struct {
	conn.Reader
	delay time.Duration
	path  string // to search programs in
	sent  atomic.Int64
}

func (*distantHost) Name() string { return "distant" }

func (h *distantHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"PATH=" + h.path}, &stdout, &stderr
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		return conn.Result{}, err
	}
	time.Sleep(h.delay)
	kept := min(stdout.Len(), conn.MaxOutput)
	h.sent.Add(int64(kept))
	return conn.Result{ExitCode: cmd.ProcessState.ExitCode(), Stdout: stdout.Bytes()[:kept], Stderr: stderr.Bytes(), Truncated: kept < stdout.Len()}, nil
}

func TestStreamCompressesOnSlowLines(t *testing.T) {
	t.Parallel()
	const size = 12*conn.MaxOutput + 1000
	text, random := []byte(strings.Repeat("some data\n", size/10+1)[:size]), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(random)
	dd, err := exec.LookPath("dd")
	onlyDD := t.TempDir()
	if err := errors.Join(err, os.Symlink(dd, filepath.Join(onlyDD, "dd"))); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name        string
		content     []byte
		delay       time.Duration
		path        string
		least, most int64 // bytes on the line
	}{
		{"fast", text, time.Millisecond, os.Getenv("PATH"), size, size},
		{"slow", text, time.Second, os.Getenv("PATH"), 0, size / 5},
		{"slow, random", random, time.Second, os.Getenv("PATH"), size, size + 4*conn.MaxOutput},
		{"slow, no gzip", text, time.Second, onlyDD, size, size},
	} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(file, c.content, 0o600); err != nil {
				t.Fatal(err)
			}
			host := &distantHost{delay: c.delay, path: c.path}
			r := conn.Stream(t.Context(), host, file)
			got, err := io.ReadAll(r)
			if err := errors.Join(err, r.Close()); err != nil || !bytes.Equal(got, c.content) {
				t.Errorf("%s: got %d bytes, %v, want the content", c.name, len(got), err)
			}
			if sent := host.sent.Load(); sent < c.least || sent > c.most {
				t.Errorf("%s: %d bytes were sent, want %d to %d", c.name, sent, c.least, c.most)
			}
		})
	}
}
