package keyscmd

import (
	"bufio"
	"context"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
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
	buffer := bufio.NewWriterSize(stdout{ctx, ui}, 64<<10)
	return &output{ui: ui, isTerminal: console.IsTerminal(ui.Screen.Out), buffer: buffer, screen: &render.Screen{Out: buffer}}
}

// printText prints a result for people. Only a terminal gets signs for control characters.
func (o *output) printText(text string) error {
	buffered := o.buffer.Buffered()
	if o.isTerminal {
		o.screen.Print(text)
	} else {
		o.screen.PrintExact(text)
	}
	return o.finishResult(buffered + len(text))
}

// printRecord prints a result for --json.
func (o *output) printRecord(r render.Record) error {
	r.Level, r.Timestamp = "info", time.Now().UTC()
	line, buffered := r.Line(), o.buffer.Buffered()
	o.screen.PrintJSON(line)
	return o.finishResult(buffered + len(line))
}

// finishResult writes the rest of a result of which the buffer has written a part, so that a line of progress cannot
// land within it. printed is the least that the buffer has if it has written nothing. The error is that of the first
// write that has failed, which the buffer keeps.
func (o *output) finishResult(printed int) error {
	if o.buffer.Buffered() < printed {
		return o.flush()
	}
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
	o.ui.Remark(r.Message+"\n", r)
}

// stdout writes to the Out of the console's screen. Ctrl-C ends a write that waits for a reader such as less.
type stdout struct {
	ctx context.Context
	ui  *console.Console
}

// Write may still read p after an error. A bufio.Writer does not change p after one.
func (s stdout) Write(p []byte) (int, error) {
	defer s.ui.Idle()()
	written := make(chan error, 1)
	go func() {
		_, err := s.ui.Screen.Out.Write(p)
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
