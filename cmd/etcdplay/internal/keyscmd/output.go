package keyscmd

import (
	"bufio"
	"context"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
)

// output prints keys and values. Unlike the console, it removes no secrets, since a value that contains a password
// has to stay exact. It also buffers, and reports a failed write, so that a command ends when nobody reads on.
type output struct {
	ui         *console.Console
	isTerminal bool
	buffer     *bufio.Writer
	screen     *render.Screen // writes to buffer
	hasQuoted  bool           // a name in a pipe was not exact
}

func newOutput(ctx context.Context, ui *console.Console) *output {
	buffer := bufio.NewWriterSize(stdout{ctx, ui.Screen}, 64<<10)
	return &output{ui: ui, isTerminal: console.IsTerminal(ui.Screen.Out), buffer: buffer, screen: &render.Screen{Out: buffer}}
}

// printText prints a result for people. Only a terminal gets signs for control characters.
func (o *output) printText(text string) error {
	if o.isTerminal {
		o.screen.Print(text)
	} else {
		o.screen.PrintExact(text)
	}
	return o.findFailure()
}

// printRecord prints a result for --json.
func (o *output) printRecord(r render.Record) error {
	r.Level, r.Timestamp = "info", time.Now().UTC()
	o.screen.PrintJSON(r.Line())
	return o.findFailure()
}

// findFailure returns the error of the first write that has failed, which the buffer keeps.
func (o *output) findFailure() error {
	_, err := o.buffer.Write(nil)
	return err
}

func (o *output) flush() error { return o.buffer.Flush() }

// remark prints the message of a record to stderr, or with --json the record. It comes after the results so far,
// and is left out if those were not written.
func (o *output) remark(r render.Record) {
	if o.flush() != nil { // the last flush reports it
		return
	}
	o.ui.Screen.Show()
	o.ui.Remark(r.Message+"\n", r)
}

// stdout writes to the Out of a screen. Ctrl-C ends a write that waits for a reader such as less.
type stdout struct {
	ctx    context.Context
	screen *render.Screen
}

// Write may still read p after an error. A bufio.Writer does not change p after one.
func (s stdout) Write(p []byte) (int, error) {
	s.screen.Show()
	written := make(chan error, 1)
	go func() {
		_, err := s.screen.Out.Write(p)
		written <- err
	}()
	select {
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	case err := <-written:
		if err != nil {
			return 0, err
		}
		return len(p), nil
	}
}
