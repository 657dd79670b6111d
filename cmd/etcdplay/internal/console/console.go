// Package console speaks to the operator: output as text or JSON, questions, Ctrl-C, errors, and the
// flags that commands share. Commands get a *Console and nothing else. It decides nothing about
// clusters. Begin reading at Play.
package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/term"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Console is the input and the output of a command, and the site that it works on.
type Console struct {
	Output
	Site   site.Site
	Screen *render.Screen
	Stdin  io.Reader
	// JSON and Nagios are the flags of these names. Output takes care of JSON; a command needs it only to
	// pass it on to another process, or where it changes what the command does.
	JSON, Nagios bool

	advising *advisingOutput // Output
	progress *progress
	folds    bool          // a phase that has succeeded is shown as one line
	input    *bufio.Reader // of Stdin
	line     chan answer   // gets the line that is being read; nil if none is

	// endQuestion ends the wait for an answer. It holds nil while no question is open.
	endQuestion *atomic.Pointer[context.CancelFunc]
}

// New returns the console for a command line. Colour, a live line and questions are only for a stream
// that is an *os.File on a terminal. environ is in the form of os.Environ.
func New(args []string, stdin io.Reader, stdout, stderr io.Writer, environ []string) *Console {
	// These flags are read before cobra parses anything, so that they also apply to errors about the flags.
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	has := func(flag string) bool { return slices.Contains(args, flag) || slices.Contains(args, flag+"=true") }
	ui := &Console{Stdin: stdin, JSON: has("--json"), Nagios: has("--nagios"), input: bufio.NewReader(stdin)}
	ui.endQuestion = new(atomic.Pointer[context.CancelFunc])
	ui.Site = site.New(environ, ui)
	ui.Site.Enter = os.Chdir
	ui.Site.TakesSandbox = !ui.JSON && !ui.Nagios // a program would not notice that the answer is about a sandbox
	if IsTerminal(stdin) {
		ui.Site.Ask, ui.Site.AskPassphrase = ui.askTask, ui.askPassphrase
	}
	plain, verbose := ui.JSON || ui.Site.Env["TERM"] == "dumb", has("--verbose")
	colour := !plain && ui.Site.Env["NO_COLOR"] == "" && !has("--no-color")
	brief := !verbose && ui.Site.Scenario() == "" // a site's scenarios may expect the line of any task
	ui.Screen = &render.Screen{
		Out:   stdout,
		Err:   stderr,
		Paint: render.Paint{On: colour && IsTerminal(stdout), Verbose: verbose, Brief: brief},
		Warn:  render.Paint{On: colour && IsTerminal(stderr), Verbose: verbose, Brief: brief},
		Live:  !plain && IsTerminal(stderr),
	}
	ui.Screen.Width, ui.Screen.Height = TerminalSize(stderr)
	ui.fit(&ui.Screen.Paint, stdout)
	ui.fit(&ui.Screen.Warn, stderr)
	ui.Site.ShowsOutput = ui.Screen.Live
	ui.folds = ui.Screen.Live && IsTerminal(stdout) && !verbose
	hasTextfile := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--textfile") })
	ui.progress = &progress{screen: ui.Screen, isWanted: ui.wantsProgress(hasTextfile)}
	text := &textOutput{screen: ui.Screen}
	if ui.Site.Scenario() != "" { // its patterns must not depend on where lines break
		text.width = math.MaxInt32
	}
	ui.Output = text
	if ui.JSON {
		ui.Output = jsonOutput{ui.Screen}
	}
	ui.advising = &advisingOutput{Output: ui.Output}
	ui.Output = ui.advising
	ui.Select(nil)
	return ui
}

// WithOwnState returns a copy that asks nothing, with its state below dir. So the runs of demo and
// rehearse do not appear among the operator's.
func (ui *Console) WithOwnState(dir string) *Console {
	own := *ui
	own.Site.State, own.Site.Ask, own.Site.AskPassphrase = filepath.Join(dir, "state", "etcdplay"), nil, nil
	return &own
}

// HasReader reports whether a person reads the output on a terminal, and has not asked for all of it.
func (ui *Console) HasReader() bool { return ui.folds && ui.Screen.Paint.Brief }

// Scrub sets the function that removes secrets from all later output.
func (ui *Console) Scrub(clean func(string) string) { ui.Screen.Scrub(clean) }

// Notice prints a sentence that is not a result; with --json as a record of type kind.
func (ui *Console) Notice(kind, task, text string) {
	shown := text
	if kind == "question" { // as if it had been asked; other notices may have a command without backquotes
		shown = ui.Screen.Warn.Wrap(text)
	}
	ui.Remark(shown+"\n", render.Record{Message: text, Type: kind, Task: task})
}

// PrintText prints a result that is the text of name; with --json as a record of type kind.
func (ui *Console) PrintText(kind, name, text string) {
	ui.Result(text, TextRecord(kind, name, text))
}

// TextRecord is the record of type kind for the text of name.
func TextRecord(kind, name, text string) render.Record {
	return render.Record{Message: name, Type: kind, Data: map[string]any{"file": name, "text": text}}
}

// PrintFile prints a result that is the content of a file, or a patch for one. Only a terminal gets
// signs for its control characters.
func (ui *Console) PrintFile(text string, record render.Record) {
	if ui.JSON || IsTerminal(ui.Screen.Out) {
		ui.Result(text, record)
	} else {
		ui.Screen.PrintExact(text)
	}
}

// Writer gives what is written to a function such as Screen.Print, for code that needs an io.Writer.
type Writer func(text string)

func (w Writer) Write(p []byte) (int, error) {
	w(string(p))
	return len(p), nil
}

// ReportError prints err, unless it was shown before, and returns the exit code.
func (ui *Console) ReportError(err error) int {
	d := exit.Diagnose(err)
	if len(d.Findings) > 0 && errors.Is(err, runs.ErrInterrupted) {
		ui.Remark("Interrupted.\n", findingRecords(d.Findings, nil)...)
		return runs.ExitInterrupted
	}
	if refused, ok := errors.AsType[*exit.RefusedError](err); ok && len(refused.Differences) > 0 {
		var records []render.Record
		for _, d := range refused.Differences {
			records = append(records, render.Record{
				Level: "error", Message: d.What + ": " + d.Then + " -> " + d.Now, Type: "plan_difference", Run: refused.Run,
				Data: map[string]any{"what": d.What, "then": d.Then, "now": d.Now},
			})
		}
		ui.Remark(ui.Screen.Warn.Differences(refused.Differences), records...)
		ui.beginParagraph()
	}
	ui.Findings(d.Findings, d.Sources)
	return d.Code
}

// VersionRecord is also the first record of plan, run, resume and abort, so that a
// program that reads the output knows its format.
func VersionRecord() render.Record {
	r := render.Record{Type: "version", Tool: site.Version(), Commit: site.Commit(), SchemaVersion: "1"}
	r.Message = fmt.Sprintf("etcdplay %s, language %d, %s/%s, %s", r.Tool, syntax.Language, runtime.GOOS, runtime.GOARCH, runtime.Version())
	if r.Commit != "" {
		r.Message += ", commit " + r.Commit
	}
	return r
}

// IsTerminal reports whether f is a file on a terminal.
func IsTerminal(f any) bool {
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// fit gives the paint of a stream the size of its terminal, or else that of COLUMNS and LINES.
func (ui *Console) fit(p *render.Paint, stream io.Writer) {
	width, height := TerminalSize(stream)
	if width == 0 {
		width, _ = strconv.Atoi(ui.Site.Env["COLUMNS"]) // what is not a number is no limit
		height, _ = strconv.Atoi(ui.Site.Env["LINES"])
	}
	p.Fit(ui.Screen, max(width, 0), height)
}

// TerminalSize returns the width and height of the terminal in cells, zero if f is none.
func TerminalSize(f any) (width, height int) {
	if file, ok := f.(*os.File); ok {
		if w, h, err := term.GetSize(int(file.Fd())); err == nil {
			return w, h
		}
	}
	return 0, 0
}
