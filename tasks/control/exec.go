package control

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// Exec runs a program.
func Exec() *engine.Type {
	return engine.Define(engine.Spec[execArgs, execState, execResults]{
		Name: "exec",
		Doc: "Runs a program on a host (on = localhost for this machine). Use it only if no other type fits: its " +
			"changes cannot be planned, and only creates shows whether it took effect. " +
			"With read_only it counts as a read, and also runs in a plan. A rehearsal leaves it out, unless in_rehearsal is set.",
		Effect: engine.Change, Where: engine.Either, Timeout: 5 * time.Minute, Opaque: true,
		Usual:    engine.Usual{Seconds: 1, Unsure: true},
		EffectOf: effectOfExec, ReachOf: reachOfExec, Check: checkExec, Observe: observeExec, Report: reportExec, Plan: planExec,
		Apply: applyExec, Settle: settleExec, Verify: verifyExec, Advance: advanceExec,
	})
}

type execArgs struct {
	Argv         []string          `play:"argv,nosecret" doc:"The program and its arguments, which no shell interprets. Set either argv or shell."`
	Shell        *string           `play:"shell,nosecret" doc:"A command for /bin/sh -c. Quote words with shellquote(). Set either shell or argv."`
	Creates      *string           `play:"creates,abspath,nosecret" doc:"A path that exists only after the program has succeeded. If it exists, the program is not run."`
	Dir          *string           `play:"dir,abspath,nosecret" doc:"The working directory." default:"/"`
	Env          map[string]string `play:"env" doc:"Environment variables, in addition to a small fixed set."`
	InRehearsal  bool              `play:"in_rehearsal" doc:"Also run it in a rehearsal and in reproduce. There it runs on this machine, whatever its host is, and reaches all that this machine reaches." default:"false"`
	ReadOnly     bool              `play:"read_only" doc:"The program changes nothing, so it also runs in a plan." default:"false"`
	Stdin        *string           `play:"stdin" doc:"The program's standard input." default:"nothing"`
	SuccessCodes []int             `play:"success_codes" doc:"The exit codes that count as success." default:"[0]"`
}

type execResults struct {
	ExitCode int    `play:"exit_code" doc:"The exit code; 128+n if signal n ended the program; 0 if it was not run."`
	Stderr   string `play:"stderr" doc:"The output on stderr, at most 1 MiB."`
	Stdout   string `play:"stdout" doc:"The output on stdout, at most 1 MiB."`
}

type execState struct {
	Created bool        `json:"created"` // the path in creates exists
	Answer  execResults `json:"-"`       // of a read; not recorded, since it may be long and is read again
}

func effectOfExec(a execArgs) engine.Effect {
	if a.ReadOnly {
		return engine.Read
	}
	return engine.Change
}

func reachOfExec(a execArgs) engine.Reach {
	return engine.Reach{Does: "runs a command", Asked: a.InRehearsal, Replaceable: true}
}

func checkExec(a execArgs) error {
	switch {
	case len(a.Argv) == 0 && a.Shell == nil:
		return &engine.ArgError{Arg: "argv", Text: "Set the program to run: argv = [\"program\", \"argument\"], or shell = \"command\"."}
	case a.Argv != nil && a.Shell != nil:
		return &engine.ArgError{Arg: "shell", Text: "Set either argv or shell, not both."}
	case a.Argv != nil && a.Argv[0] == "":
		return &engine.ArgError{Arg: "argv", Text: "The first element names the program and cannot be empty."}
	case a.ReadOnly && a.Creates != nil:
		return &engine.ArgError{Arg: "creates", Text: "A read_only program creates nothing. Remove read_only or creates."}
	}
	for name, value := range a.Env {
		if name == "" || strings.ContainsAny(name, "=\x00") || strings.Contains(value, "\x00") {
			return &engine.ArgError{Arg: "env", Text: fmt.Sprintf("%q is not a valid environment variable.", name)}
		}
	}
	if strings.Contains(strings.Join(a.Argv, "")+ptr.Or(a.Shell, ""), "\x00") {
		return &engine.ArgError{Arg: "argv", Text: "A zero byte cannot be passed to a program."}
	}
	return nil
}

func (a execArgs) command() conn.Command {
	c := conn.Command{Argv: a.Argv, Env: a.Env, Dir: ptr.Or(a.Dir, ""), Stdin: []byte(ptr.Or(a.Stdin, ""))}
	if a.Shell != nil {
		c.Argv = []string{"/bin/sh", "-c", *a.Shell}
	}
	return c
}

func observeExec(ctx context.Context, l engine.Look, a execArgs) (s execState, err error) {
	switch {
	case l.Host == nil:
		return s, errors.New("exec needs a host to run on; write on = localhost for this machine")
	case a.ReadOnly:
		res, err := l.Host.Query(ctx, a.command())
		if err != nil {
			return s, err
		}
		s.Answer, err = a.resultsOf(res)
		return s, err
	case a.Creates != nil:
		_, err := l.Host.Stat(ctx, *a.Creates)
		s.Created = err == nil || errors.Is(err, engine.ErrPresent)
		if s.Created || errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
		return s, err
	}
	return s, nil
}

func reportExec(_ execArgs, s execState) execResults { return s.Answer }

func planExec(p engine.Planning, a execArgs, s execState) (engine.Planned, execResults) {
	all := []string{"exit_code", "stderr", "stdout"}
	switch {
	case p.Unknown["argv"] || p.Unknown["shell"]:
		return engine.Planned{Needed: true, Summary: "run a program (known during the run)", Unknown: all}, execResults{}
	case p.Observed && a.Creates != nil && s.Created:
		return engine.Planned{Summary: fmt.Sprintf("%q already exists", *a.Creates)}, execResults{}
	case p.Observed && a.ReadOnly:
		return engine.Planned{Summary: a.commandLine()}, s.Answer
	}
	planned := engine.Planned{Needed: !a.ReadOnly, Summary: a.commandLine(), Unknown: all}
	if !p.Observed && a.Creates != nil {
		planned.Summary += fmt.Sprintf(", unless %q exists", *a.Creates)
	}
	return planned, execResults{}
}

// commandLine returns the command on one line.
func (a execArgs) commandLine() string {
	if a.Shell != nil {
		first, rest, more := strings.Cut(strings.TrimSpace(*a.Shell), "\n")
		if more && strings.TrimSpace(rest) != "" {
			first += " …"
		}
		return "sh: " + first
	}
	words := make([]string, len(a.Argv))
	for i, w := range a.Argv {
		words[i] = w
		if w == "" || strings.ContainsAny(w, " \t\n\"'\\$`*?;&|<>()") {
			words[i] = strconv.Quote(w)
		}
	}
	return strings.Join(words, " ")
}

func applyExec(ctx context.Context, h engine.Hands, a execArgs, s execState) (execResults, error) {
	if h.Host == nil {
		return execResults{}, engine.Definite(errors.New("exec needs a host to run on; write on = localhost for this machine"))
	}
	if s.Created {
		return execResults{}, nil
	}
	res, err := h.Host.Run(ctx, a.command())
	switch {
	case err == nil:
	case errors.Is(err, fs.ErrNotExist) && a.Dir != nil:
		return execResults{}, engine.Definite(fmt.Errorf("%w; the program or the directory %q does not exist on the host", err, *a.Dir))
	case !errors.Is(err, conn.ErrOutcomeUnknown) && ctx.Err() == nil:
		return execResults{}, engine.Definite(err) // conn.Host guarantees that the program did not start
	default:
		return execResults{}, err
	}
	r, err := a.resultsOf(res)
	return r, engine.Definite(err)
}

// resultsOf returns the results of a program that has ended. Its output must be complete
// and valid text, since values in a playbook are text: anything else would be passed on
// as something that the program did not write.
func (a execArgs) resultsOf(res conn.Result) (execResults, error) {
	r := execResults{ExitCode: res.ExitCode, Stdout: string(res.Stdout), Stderr: string(res.Stderr)}
	codes := a.SuccessCodes
	if codes == nil {
		codes = []int{0}
	}
	switch {
	case !slices.Contains(codes, res.ExitCode):
		text := fmt.Sprintf("%s ended with exit code %d", a.commandLine(), res.ExitCode)
		if tail := lastLine(res.Stderr); tail != "" {
			text += ": " + tail
		}
		return r, errors.New(text)
	case res.Truncated:
		return r, fmt.Errorf("%s wrote more than %d bytes; redirect its output to a file", a.commandLine(), conn.MaxOutput)
	case !utf8.Valid(res.Stdout):
		return r, fmt.Errorf("the output of %s on stdout is not UTF-8 text; encode it with base64", a.commandLine())
	case !utf8.Valid(res.Stderr):
		return r, fmt.Errorf("the output of %s on stderr is not UTF-8 text; encode it with base64", a.commandLine())
	}
	return r, nil
}

// lastLine returns the last line that is not empty.
func lastLine(b []byte) string {
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(b), "\uFFFD")), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

// settleExec uses creates to determine whether the program took effect. Without creates
// this is unknown, and the operator has to check.
func settleExec(ctx context.Context, l engine.Look, a execArgs, _ execState) (engine.Settlement, execResults, error) {
	if a.Creates == nil {
		return "", execResults{}, fmt.Errorf("%w whether %s took effect, since the task has no creates", engine.ErrBlind, a.commandLine())
	}
	s, err := observeExec(ctx, l, a)
	switch {
	case err != nil:
		return "", execResults{}, err
	case s.Created:
		return engine.Done, execResults{}, nil
	}
	return engine.Partial, execResults{}, nil
}

func verifyExec(ctx context.Context, l engine.Look, a execArgs, _ execResults) error {
	if a.Creates == nil {
		return nil
	}
	s, err := observeExec(ctx, l, a)
	if err == nil && !s.Created {
		return fmt.Errorf("%s succeeded, but %q does not exist", a.commandLine(), *a.Creates)
	}
	return err
}

func advanceExec(host, _ string, a execArgs, _ execResults, w *world.World) {
	if a.Creates != nil {
		w.Host(host).MarkPresent(*a.Creates)
	}
}
