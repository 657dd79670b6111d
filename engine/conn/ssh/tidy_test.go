package ssh_test

import (
	"bytes"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// heldContent is content of which a part comes at once, and the rest when it is let go.
type heldContent struct {
	io.Reader
	free chan struct{}
	seen bool
}

func (h *heldContent) Read(p []byte) (int, error) {
	if h.seen {
		<-h.free
		return h.Reader.Read(p)
	}
	h.seen = true
	return h.Reader.Read(p[:10])
}

// TestTidy writes into a folder in which one writer is at work and another was
// killed: what that one left is removed, and the other ends its work.
func TestTidy(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	dir := t.TempDir()
	temporary := func() []string {
		found, err := filepath.Glob(filepath.Join(dir, ".etcdplay-*.tmp"))
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	data := bytes.Repeat([]byte("x"), 1000)
	begin := func(h *ssh.Host, name string, files int) (*heldContent, chan error) {
		file := newFile(data, nil)
		c := &heldContent{Reader: file.Content, free: make(chan struct{})}
		file.Content = c
		ended := make(chan error, 1)
		go func() { ended <- h.WriteFile(t.Context(), filepath.Join(dir, name), file) }()
		for deadline := time.Now().Add(time.Minute); len(temporary()) < files; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("no temporary file was made")
			}
		}
		return c, ended
	}
	killed, alive := open(t, s.config()), open(t, s.config())
	// The slow writer begins first: it removes what others left before it waits for its content.
	c, ended := begin(alive, "slow", 1)
	slow := temporary()[0]
	_, lost := begin(killed, "lost", 2)
	left := temporary()[0]
	if left == slow {
		left = temporary()[1]
	}
	pid, err := strconv.Atoi(strings.Split(strings.TrimPrefix(filepath.Base(left), ".etcdplay-"), "-")[1])
	if err != nil {
		t.Fatal(err)
	}
	signal(t, pid, syscall.SIGSTOP)
	killed.Close() // or it would remove the file itself
	signal(t, pid, syscall.SIGKILL)
	if err := <-lost; err == nil {
		t.Error("a writer that was killed says that it has written")
	}
	if !exists(left) {
		t.Fatal("nothing was left, so nothing is tested")
	}
	writeFile(t, filepath.Join(dir, ".etcdplay-mine.tmp"), "not by us")
	if err := open(t, s.config()).WriteFile(t.Context(), filepath.Join(dir, "quick"), newFile(data, nil)); err != nil {
		t.Fatal(err)
	}
	if exists(left) {
		t.Errorf("%s is still there", left)
	}
	close(c.free)
	if err := <-ended; err != nil {
		t.Errorf("the other writer: %v", err)
	}
	if got := temporary(); len(got) != 1 || filepath.Base(got[0]) != ".etcdplay-mine.tmp" {
		t.Errorf("left %q, want only what is not ours", got)
	}
}
