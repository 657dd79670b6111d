package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// CanAsk reports whether stdin is a terminal, so that questions can be asked.
func (ui *Console) CanAsk() bool { return ui.Site.Ask != nil }

// NoTerminal is the error of a command that cannot ask for confirmation.
func NoTerminal(hint string) error {
	return exit.Usagef(hint, "This needs confirmation, but stdin is not a terminal. Nothing was done.")
}

// Confirm returns nil if the operator answers the question with yes. Otherwise it prints declined.
func (ui *Console) Confirm(ctx context.Context, question, declined string) error {
	return ui.ConfirmTyped(ctx, question, "", declined)
}

// ConfirmTyped is Confirm for a question that only the text typed answers; "" stands for yes.
func (ui *Console) ConfirmTyped(ctx context.Context, question, typed, declined string) error {
	_, yes, err := ui.askTask(ctx, runs.Question{Text: "\n" + question, Typed: typed})
	return ui.endUnlessAgreed(yes, err, declined)
}

// settleDoubts returns nil if the operator confirms all doubts of the request.
func (ui *Console) settleDoubts(ctx context.Context, op *operation.Operation) error {
	if len(op.Doubts) > 0 {
		ui.Remark("\n")
	}
	yes, err := op.SettleDoubts(ctx)
	return ui.endUnlessAgreed(yes, err, "Nothing was done.")
}

func (ui *Console) endUnlessAgreed(yes bool, err error, declined string) error {
	if err != nil || yes {
		return err
	}
	ui.Notice("question", "", declined)
	return exit.With(runs.ExitInterrupted)
}

// askTask asks a question, and returns what was typed and whether that means yes.
func (ui *Console) askTask(ctx context.Context, q runs.Question) (string, bool, error) {
	action := "continue"
	if q.Done != "" {
		action = "run it again"
		q.Text += fmt.Sprintf(" If it is done, type %s to continue without running it again.", q.Done)
	}
	q.Text = ui.Screen.Warn.Wrap(ui.Selection().Complete(q.Text))
	if q.Typed != "" {
		typed, err := ui.askLine(ctx, fmt.Sprintf("%s\nTo %s, type \"%s\": ", q.Text, action, q.Typed))
		if err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(typed)) && typed != q.Typed {
			ui.Screen.Tell(fmt.Sprintf("That is not a confirmation: this step accepts only the exact text %q.\n", q.Typed))
		}
		if typed == `"`+q.Typed+`"` {
			ui.Screen.Tell("That is not a confirmation: type the text without the quotes.\n")
		}
		return typed, typed == q.Typed, err
	}
	typed, err := ui.askLine(ctx, ui.Screen.Warn.Wrap(q.Text+" Type yes to "+action+":")+" ")
	if err == nil && strings.EqualFold(typed, "y") {
		typed, err = ui.askLine(ctx, "Type the whole word yes to continue, or no to cancel: ")
	}
	return typed, strings.EqualFold(typed, "yes"), err
}

type answer struct {
	text string
	err  error
}

// askLine shows text and returns the line that is typed. At the end of the input it returns
// runs.ErrInterrupted.
func (ui *Console) askLine(ctx context.Context, text string) (string, error) {
	if ui.line == nil {
		ui.line = make(chan answer, 1)
		go readLine(ui.input, ui.line)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ui.endQuestion.Store(&cancel)
	defer ui.endQuestion.Store(nil)
	defer ui.Screen.Prompt(text)()
	select {
	case a := <-ui.line:
		ui.line = nil
		if a.err != nil && !IsTerminal(ui.Stdin) { // a terminal that has hung up is none any more
			return "", operation.ErrLostTerminal
		}
		return a.text, a.err
	case <-ctx.Done():
		ui.Screen.Tell("\n")
		return "", runs.ErrInterrupted
	}
}

// interruptQuestion makes an open question return runs.ErrInterrupted. Later questions are asked as usual.
func (ui *Console) interruptQuestion() {
	if end := ui.endQuestion.Load(); end != nil {
		(*end)()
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

// askPassphrase asks for the passphrase of a key, without showing what is typed.
func (ui *Console) askPassphrase(ctx context.Context, file string) ([]byte, error) {
	text, err := ui.askHidden(ctx, "Passphrase of "+file+": ")
	return []byte(text), err
}

// askHidden is askLine without showing what is typed.
func (ui *Console) askHidden(ctx context.Context, prompt string) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	defer ui.Screen.Prompt(prompt)()
	// If the program is interrupted, the terminal has to show what is typed again.
	terminal := int(ui.Stdin.(*os.File).Fd())
	state, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	typed := make(chan answer, 1)
	go func() {
		text, err := term.ReadPassword(terminal)
		typed <- answer{string(text), err}
	}()
	select {
	case a := <-typed:
		ui.Screen.Tell("\n")
		return a.text, a.err
	case <-ctx.Done():
		return "", errors.Join(ctx.Err(), term.Restore(terminal, state))
	}
}
