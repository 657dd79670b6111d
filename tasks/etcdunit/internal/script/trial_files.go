package script

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"

	"mvdan.cc/sh/v3/interp"
)

// trialFiles keeps what a script writes during a trial, because the script may read output back from a file.
type trialFiles struct {
	mu      sync.Mutex
	written map[string]string
}

// open returns nil for a file that has to be read from the host.
func (f *trialFiles) open(ctx context.Context, name string, isWritten bool) io.ReadWriteCloser {
	f.mu.Lock()
	defer f.mu.Unlock()
	stdin := interp.HandlerCtx(ctx).Stdin
	switch {
	case name == os.DevNull:
		return nil
	case isWritten:
		return trialWriter{f, name}
	case name == "/dev/stdin" && stdin != nil:
		return discardedWrites{stdin}
	case f.written[name] != "":
		return discardedWrites{strings.NewReader(f.written[name])}
	}
	return nil
}

// trialWriter appends to one of the trialFiles, whether or not the script has truncated the file.
type trialWriter struct {
	files *trialFiles
	name  string
}

func (w trialWriter) Write(p []byte) (int, error) {
	w.files.mu.Lock()
	defer w.files.mu.Unlock()
	w.files.written[w.name] += string(p)
	return len(p), nil
}

func (trialWriter) Read([]byte) (int, error) { return 0, io.EOF }
func (trialWriter) Close() error             { return nil }
