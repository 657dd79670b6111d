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
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// distantHost runs queries on this machine, and sends their output over a modelled link.
type distantHost struct {
	conn.Reader
	programs []string
	rate     int           // of the link, in bytes a second
	delay    time.Duration // of each command
	losesAt  int           // the connection is lost after each so many bytes; 0 for never
	buffers  bool          // it ignores Command.Stdout

	path           string
	sent, commands int
}

func (*distantHost) Name() string { return "distant" }

func (*distantHost) Stat(context.Context, string) (conn.Info, error) { return conn.Info{}, nil }

func (h *distantHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"PATH=" + h.path}, &stdout, &stderr
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		return conn.Result{}, err
	}
	h.commands++
	time.Sleep(h.delay)
	res := conn.Result{ExitCode: cmd.ProcessState.ExitCode(), Stderr: stderr.Bytes()}
	if h.buffers {
		res.Stdout = stdout.Next(conn.MaxOutput)
		return res, nil
	}
	for packet := range slices.Chunk(stdout.Bytes(), 1000) {
		time.Sleep(time.Second * time.Duration(len(packet)) / time.Duration(h.rate))
		if h.sent += len(packet); h.losesAt > 0 && h.sent%h.losesAt < len(packet) {
			return conn.Result{}, conn.ErrUnreachable
		}
		if _, err := c.Stdout.Write(packet); err != nil {
			return conn.Result{}, err
		}
	}
	return res, nil
}

func (h *distantHost) stream(t *testing.T, content []byte) ([]byte, error) {
	h.path = t.TempDir()
	file := filepath.Join(h.path, "file")
	for _, name := range append(h.programs, "dd") {
		program, err := exec.LookPath(name)
		if err := errors.Join(err, os.Symlink(program, filepath.Join(h.path, name)), os.WriteFile(file, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	r := conn.Stream(t.Context(), h, file)
	got, err := io.ReadAll(r)
	return got, errors.Join(err, r.Close())
}

func TestStream(t *testing.T) {
	t.Parallel()
	const size, slow, fast = 12*conn.MaxOutput + 1000, 1e6, 1e9
	text, random := []byte(strings.Repeat("some data\n", size/10+1)[:size]), make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(random)
	gzip := []string{"gzip"}
	for name, c := range map[string]struct {
		content      []byte
		host         distantHost
		isCompressed bool
		mostCommands int
	}{
		"a fast link":              {text, distantHost{rate: fast, programs: gzip}, false, 3},
		"commands that start late": {text, distantHost{rate: fast, programs: gzip, delay: time.Second}, false, 3},
		"a slow link":              {text, distantHost{rate: slow, programs: gzip}, true, 3},
		"a slow link, zstd":        {text, distantHost{rate: slow, programs: []string{"zstd"}}, true, 3},
		"a slow link, random data": {random, distantHost{rate: slow, programs: gzip}, false, 3},
		"no compressor":            {text, distantHost{rate: slow}, false, 3},
		"lost connections":         {random, distantHost{rate: slow, programs: gzip, losesAt: 1_500_001}, false, 14},
		"no streams":               {text, distantHost{buffers: true}, true, 13},
	} {
		if _, err := exec.LookPath("zstd"); err != nil && slices.Contains(c.host.programs, "zstd") {
			t.Logf("%s is left out: %v", name, err)
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			if got, err := c.host.stream(t, c.content); err != nil || !bytes.Equal(got, c.content) {
				t.Errorf("%s: got %d bytes, %v, want the content", name, len(got), err)
			}
			if isCompressed := c.host.sent < size/5; isCompressed != c.isCompressed || c.host.commands > c.mostCommands {
				t.Errorf("%s: %d commands have sent %d of %d bytes", name, c.host.commands, c.host.sent, size)
			}
		})
	}
}

func TestStreamGivesUpWithoutProgress(t *testing.T) {
	t.Parallel()
	host := distantHost{rate: 1e9, losesAt: 1}
	if got, err := host.stream(t, []byte("data")); !errors.Is(err, conn.ErrUnreachable) || host.commands != 2 {
		t.Errorf("got %q, %v after %d commands", got, err, host.commands)
	}
}
