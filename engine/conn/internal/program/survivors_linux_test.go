package program

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// The child has neither the program's process group nor its pipes. It lives until the test closes the FIFO.
func TestRedirectedSurvivor(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		writer, err := os.OpenFile(fifo, os.O_WRONLY, 0) // waits for the child
		cancel()
		if err == nil {
			<-t.Context().Done()
			_ = writer.Close() // nothing was written
		}
	}()
	_, err := Run(ctx, Start{Path: "/bin/sh", Argv: []string{"sh", "-c", `setsid cat "$0" >/dev/null 2>&1 & wait`, fifo}})
	if !errors.Is(err, conn.ErrOutcomeUnknown) || errors.Is(err, conn.ErrKilled) {
		t.Errorf("got %v, want ErrOutcomeUnknown without ErrKilled", err)
	}
}
