package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// questions asks the operator at the terminal.
type questions struct {
	app       *app
	answerYes bool // --yes: answer yes without asking
	// confirmations are the texts of --confirm. Each answers a question that requires
	// typing this text.
	confirmations []string
	// rehearsal is set for a run on a sandbox, where such questions answer themselves.
	rehearsal bool
	// waits is called before a question of a task waits for the operator; it may be nil.
	waits func(runs.Question)

	input *bufio.Reader // of stdin; nil before the first question
	line  chan answer   // gets the line that is being read; nil if none is
}

type answer struct {
	text string
	err  error
}

// askLine shows text and returns the line that is typed. Without a terminal it returns
// an error, and at the end of the input runs.ErrInterrupted.
func (q *questions) askLine(ctx context.Context, text string) (string, error) {
	if !q.app.interactive {
		return "", errors.New("this needs confirmation, but stdin is not a terminal; --yes answers yes")
	}
	if q.input == nil {
		q.input = bufio.NewReader(q.app.stdin)
	}
	if q.line == nil {
		q.line = make(chan answer, 1)
		go readLine(q.input, q.line)
	}
	defer q.app.screen.Prompt(text)()
	select {
	case a := <-q.line:
		q.line = nil
		return a.text, a.err
	case <-ctx.Done():
		q.app.screen.Tell("\n")
		return "", runs.ErrInterrupted
	}
}

// readLine sends the next line. It reads no further, since a passphrase may be asked for then. The
// question may have been given up meanwhile: a read from a terminal cannot be cancelled.
func readLine(from *bufio.Reader, to chan<- answer) {
	line, err := from.ReadString('\n')
	if errors.Is(err, io.EOF) {
		err = runs.ErrInterrupted
	}
	to <- answer{strings.TrimSpace(line), err}
}

// answerTask asks the question of a task, unless a flag answers it.
func (q *questions) answerTask(ctx context.Context, x runs.Question) (string, bool, error) {
	switch {
	case x.Repeats && q.app.job != nil && !q.app.job.Accepts.Repeat:
		return "", false, errMayRepeat
	case x.Typed != "" && slices.Contains(q.confirmations, x.Typed):
		q.app.printNotice("question", x.Address, fmt.Sprintf("%s %s (--confirm)", x.Text, x.Typed))
		return x.Typed, true, nil
	case x.Typed != "" && q.rehearsal:
		q.app.printNotice("question", x.Address, fmt.Sprintf("%s %s (this is a rehearsal)", x.Text, x.Typed))
		return x.Typed, true, nil
	case x.Typed != "" && !q.app.interactive:
		return "", false, errors.New(typedAnswerNeeded(x.Address, x.Typed))
	case x.Typed == "" && q.answerYes:
		q.app.printNotice("question", x.Address, x.Text+" yes (--yes)")
		return "yes", true, nil
	}
	if q.waits != nil && q.app.interactive {
		q.waits(x)
	}
	if x.Typed != "" {
		typed, err := q.askLine(ctx, fmt.Sprintf("%s\nTo continue, type %s: ", x.Text, x.Typed))
		return typed, typed == x.Typed, err
	}
	typed, err := q.askLine(ctx, x.Text+" Type yes to continue: ")
	return typed, strings.EqualFold(typed, "yes"), err
}

// typedAnswerNeeded says how to answer a question that needs a typed text.
func typedAnswerNeeded(address, typed string) string {
	return fmt.Sprintf("%s must be confirmed by typing %q, which --yes does not do; without a terminal, use --confirm=%q", address, typed, typed)
}

// firstUnanswerable returns how to answer the first question of the plan that could not
// be answered: it needs a typed text, there is no terminal, and --confirm does not give
// the text. It returns "" if there is none.
func (q *questions) firstUnanswerable(plan *runs.Plan) string {
	if q.app.interactive || q.rehearsal {
		return ""
	}
	for _, e := range plan.Entries {
		if e.Role != engine.Confirm || e.Skipped || e.Perhaps || e.Recorded {
			continue
		}
		v, _ := e.Args.GetAttr("typed").Unmark()
		if v.IsKnown() && !v.IsNull() && !slices.Contains(q.confirmations, v.AsString()) {
			return typedAnswerNeeded(e.Address, v.AsString())
		}
	}
	return ""
}

// confirmPlan asks the question before a run, unless --yes answers it.
func (q *questions) confirmPlan(ctx context.Context, text string) (bool, error) {
	if q.answerYes {
		return true, nil
	}
	typed, err := q.askLine(ctx, "\n"+text+" Type yes to continue: ")
	return strings.EqualFold(typed, "yes"), err
}
