package console

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// sitting is a console whose operator types typed.
func sitting(typed io.Reader) (*Console, *bytes.Buffer) {
	var shown bytes.Buffer
	return New(nil, typed, io.Discard, &shown, nil), &shown
}

func TestQuestions(t *testing.T) {
	ctx := t.Context()
	ui, shown := sitting(strings.NewReader("no\ny\nYES\ndemo\nyes\nlose 70 revisions\nlose 7 revisions\n"))
	if code := ui.ReportError(ui.Confirm(ctx, "Do this?", "Nothing was done.")); code != runs.ExitInterrupted {
		t.Errorf("no: got exit code %d", code)
	}
	if err := ui.Confirm(ctx, "Do this?", ""); err != nil {
		t.Errorf("y, and then YES: got %v", err)
	}
	if typed, ok, err := ui.askTask(ctx, runs.Question{Text: "Stop etcd?"}); typed != "demo" || ok || err != nil {
		t.Errorf("demo: got %q, %v, %v", typed, ok, err)
	}
	for _, want := range []bool{false, false, true} {
		if typed, ok, err := ui.askTask(ctx, runs.Question{Text: "All is lost?", Typed: "lose 7 revisions"}); ok != want || err != nil {
			t.Errorf("%s: got %v, %v", typed, ok, err)
		}
	}
	if err := ui.Confirm(ctx, "Do this?", ""); !errors.Is(err, runs.ErrInterrupted) {
		t.Errorf("end of input: got %v", err)
	}
	if !strings.Contains(shown.String(), "Do this? Type yes to continue: Nothing was done.") || !strings.Contains(shown.String(), "Stop etcd?") {
		t.Errorf("shown: %q", shown.String())
	}
}

func TestQuestionEndsWithItsContext(t *testing.T) {
	never, _ := io.Pipe()
	a, _ := sitting(never)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := a.Confirm(ctx, "Do this?", ""); !errors.Is(err, runs.ErrInterrupted) {
		t.Errorf("got %v", err)
	}
}

func TestInterrupts(t *testing.T) {
	a, shown := sitting(strings.NewReader(""))
	in := a.CatchSignals()
	defer in.Stop()
	in.handleSignal(os.Interrupt)
	if in.Ctx.Err() == nil {
		t.Error("before a run, the first signal does not end the work")
	}

	running := a.CatchSignals()
	defer running.Stop()
	stop := make(chan struct{})
	running.startRun(func() { close(stop) })
	running.handleSignal(os.Interrupt)
	select {
	case <-stop:
	default:
		t.Error("the first signal does not ask the run to stop")
	}
	if running.Ctx.Err() != nil {
		t.Error("the first signal ends the running task")
	}
	running.handleSignal(os.Interrupt)
	if running.Ctx.Err() == nil {
		t.Error("the second signal does not stop at once")
	}
	if !strings.Contains(shown.String(), "Press Ctrl-C again") {
		t.Errorf("shown: %q", shown.String())
	}
}

func TestBrokenPipeIsNoInterrupt(t *testing.T) {
	a, _ := sitting(strings.NewReader(""))
	in := a.CatchSignals()
	defer in.Stop()
	in.signals <- syscall.SIGPIPE
	in.signals <- syscall.SIGTERM
	select {
	case <-in.Ctx.Done():
	case <-time.After(time.Minute):
		t.Fatal("SIGTERM after SIGPIPE was not seen")
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.count != 1 {
		t.Errorf("%d signals counted, want 1", in.count)
	}
}
