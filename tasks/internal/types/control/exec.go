package control

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Exec runs a program.
func Exec() *engine.Type {
	return engine.Define(engine.Spec[execArgs, execState, execResults]{
		Name: "exec",
		Doc: "Runs a program or a script, on a host or on this machine. Use it only if no other type fits: its " +
			"changes cannot be planned, and only creates and unless show whether it took effect. " +
			"With read_only it counts as a read, and also runs in a plan; with a retry block as well, the run waits until it " +
			"succeeds. A rehearsal skips it, unless in_rehearsal is set.",
		Example: `task "exec" "chrony" {
  on_each = cluster.members
  argv    = ["apt-get", "install", "-y", "chrony"]
  unless  = "command -v chronyc"
}

task "exec" "in_sync" {
  on_each   = cluster.members
  argv      = ["chronyc", "waitsync", "1"]
  read_only = true

  retry {
    attempts = 30
    interval = "2s"
  }
}

task "exec" "cmdb" {
  script = file("scripts/cmdb.sh")
  argv   = ["--cluster", cluster.name]
}`,
		Effect: engine.Change, Where: engine.Either, Timeout: 5 * time.Minute, Opaque: true,
		Usual:    engine.Usual{Seconds: 1, Unsure: true},
		EffectOf: effectOfExec, ReachOf: reachOfExec, Check: checkExec, Observe: observeExec, Report: reportExec, Plan: planExec,
		Apply: applyExec, Settle: settleExec, Verify: verifyExec, Advance: advanceExec,
		SensitiveOf: sensitiveOfExec, AnswerOf: answerOfExec,
	})
}

type execArgs struct {
	Argv         []string          `play:"argv,nosecret" doc:"The program and its arguments, which no shell interprets; with script, only the arguments. Set argv, shell or script."`
	Shell        *string           `play:"shell,nosecret" doc:"A command for /bin/sh -c. Quote words with shellquote()."`
	Script       *string           `play:"script,nosecret" doc:"The text of a script that begins with #!, usually from file(). The host needs only its interpreter: no file is written there. At most 100 KiB."`
	Unless       *string           `play:"unless,nosecret" doc:"A command for /bin/sh -c that changes nothing, and succeeds only if the program is not needed. It runs in a plan, before the program, and after it, with the same dir and env."`
	Creates      *string           `play:"creates,abspath,nosecret" doc:"A path that exists only after the program has succeeded. If it exists, the program is not run."`
	Dir          *string           `play:"dir,abspath,nosecret" doc:"The working directory." default:"/"`
	Env          map[string]string `play:"env" doc:"Environment variables, in addition to a fixed PATH and a few others. Those of etcdplay itself, such as HOME, are not passed on."`
	IgnoreErrors bool              `play:"ignore_errors" doc:"If the program fails or its host does not answer, warn and continue. The task then has the status failed. An unknown effect, as after a timeout, still stops the run." default:"false"`
	InRehearsal  bool              `play:"in_rehearsal" doc:"Also run it in a rehearsal and in reproduce. There it runs on this machine, whatever its host is, and can access everything that this machine can." default:"false"`
	ReadOnly     bool              `play:"read_only" doc:"The program changes nothing, so it also runs in a plan." default:"false"`
	Repeatable   *bool             `play:"repeatable" doc:"Whether running it twice does no harm. If true, a resume repeats the interrupted program without asking. If false, that needs a typed confirmation, which --yes does not give." default:"a resume asks, and --yes answers"`
	Sensitive    bool              `play:"sensitive" doc:"Whether stdout and stderr are sensitive, and so are neither shown nor recorded." default:"false"`
	Stdin        *string           `play:"stdin" doc:"The program's standard input." default:"nothing"`
	SuccessCodes []int             `play:"success_codes" doc:"The exit codes that count as success." default:"[0]"`
	Volatile     bool              `play:"volatile" doc:"With read_only: the output varies, as that of date does. A plan does not run the program, and treats its results as unknown." default:"false"`
}

type execResults struct {
	Changed  bool   `play:"changed" doc:"Whether the program was run; false with read_only, and if creates or unless made it unnecessary."`
	ExitCode int    `play:"exit_code" doc:"The exit code; 128+n if signal n terminated the program; 0 if it was not run."`
	Stderr   string `play:"stderr" doc:"The output on stderr, at most 1 MiB."`
	Stdout   string `play:"stdout" doc:"The output on stdout, at most 1 MiB."`
}

type execState struct {
	Created bool        `json:"created"`           // the path in creates exists, or unless succeeds
	Checked bool        `json:"checked,omitempty"` // unless was run; a rehearsal leaves that out
	Answer  execResults `json:"-"`                 // of a read; not recorded, since it may be long and is read again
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

func sensitiveOfExec(a execArgs) []string {
	if a.Sensitive {
		return []string{"stderr", "stdout"}
	}
	return nil
}

func answerOfExec(a execArgs) []string {
	if a.SuccessCodes == nil || slices.Equal(a.SuccessCodes, []int{0}) {
		return []string{"stderr", "stdout"} // a program that has succeeded has exited with 0
	}
	return []string{"exit_code", "stderr", "stdout"}
}

func checkExec(a execArgs) error {
	switch {
	case len(a.Argv) == 0 && a.Shell == nil && a.Script == nil:
		return &engine.ArgError{Arg: "argv", Text: "Set the program to run: argv = [\"program\", \"argument\"], or shell = \"command\"."}
	case a.Script != nil && a.Shell != nil:
		return &engine.ArgError{Arg: "script", Text: "Set either script or shell, not both."}
	case a.Script != nil && len(interpreterOf(*a.Script)) == 0:
		return &engine.ArgError{Arg: "script", Text: "This must be the text of a script, with a first line such as #!/bin/sh. For a file beside the playbook, write script = file(\"NAME\")."}
	case a.Script != nil && len(*a.Script) > longestScript:
		return &engine.ArgError{Arg: "script", Text: "The script is larger than 100 KiB. Copy it with a task of type upload, and run it with argv."}
	case a.Unless != nil && strings.TrimSpace(*a.Unless) == "":
		return &engine.ArgError{Arg: "unless", Text: "An empty command always succeeds, so the program would never run. Write a command, or remove unless."}
	case a.ReadOnly && a.Unless != nil:
		return &engine.ArgError{Arg: "unless", Text: "A read_only program is always run. Remove read_only or unless."}
	case a.Argv != nil && a.Shell != nil:
		return &engine.ArgError{Arg: "shell", Text: "Set either argv or shell, not both."}
	case a.Script == nil && a.Argv != nil && a.Argv[0] == "":
		return &engine.ArgError{Arg: "argv", Text: "The first element names the program and cannot be empty."}
	case a.Volatile && !a.ReadOnly:
		return &engine.ArgError{Arg: "volatile", Text: "A plan never knows the output of a change. Set read_only = true, or remove volatile."}
	case a.ReadOnly && a.Creates != nil:
		return &engine.ArgError{Arg: "creates", Text: "A read_only program creates nothing. Remove read_only or creates."}
	}
	for name, value := range a.Env {
		if name == "" || strings.ContainsAny(name, "=\x00") || strings.Contains(value, "\x00") {
			return &engine.ArgError{Arg: "env", Text: fmt.Sprintf("%q is not a valid environment variable.", name)}
		}
	}
	if strings.Contains(strings.Join(a.Argv, "")+plans.ValueOr(a.Shell, "")+plans.ValueOr(a.Script, "")+plans.ValueOr(a.Unless, ""), "\x00") {
		return &engine.ArgError{Arg: "argv", Text: "A zero byte cannot be passed to a program."}
	}
	return nil
}

func (a execArgs) command() conn.Command {
	c := conn.Command{Argv: a.Argv, Env: a.Env, Dir: plans.ValueOr(a.Dir, ""), Stdin: []byte(plans.ValueOr(a.Stdin, ""))}
	if a.Shell != nil {
		c.Argv = []string{"/bin/sh", "-c", *a.Shell}
	}
	if a.Script != nil {
		c.Argv = scriptCommand(*a.Script, a.Argv)
	}
	return c
}

// hasProof reports whether the task says how to see that the program is not needed.
func (a execArgs) hasProof() bool { return a.Creates != nil || a.Unless != nil }

func observeExec(ctx context.Context, l engine.Look, a execArgs) (s execState, err error) {
	switch {
	case l.Host == nil:
		return s, errors.New("exec needs a host to run on; write on = localhost for this machine")
	case a.Volatile && l.Began.IsZero(): // in a plan
		return s, engine.ErrImagined
	case a.ReadOnly:
		res, err := l.Host.Query(ctx, a.command())
		if err != nil && len(res.Stdout)+len(res.Stderr) > 0 {
			return s, a.withOutputSoFar(err, res)
		}
		if err != nil {
			return s, a.explainMissing(err)
		}
		if s.Answer, err = a.resultsOf(res); err != nil {
			return s, engine.Tag(a.withOutput(err, res), engine.ErrNotYet)
		}
		return s, nil
	case a.Creates != nil:
		_, err := l.Host.Stat(ctx, *a.Creates)
		s.Created = err == nil || errors.Is(err, engine.ErrPresent)
		if !s.Created && !errors.Is(err, fs.ErrNotExist) {
			return s, err
		}
	}
	if s.Created || a.Unless == nil {
		return s, nil
	}
	res, err := l.Host.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", *a.Unless}, Env: a.Env, Dir: plans.ValueOr(a.Dir, "")})
	if err != nil {
		return s, fmt.Errorf("the command in unless: %w", err)
	}
	return execState{Created: res.ExitCode == 0, Checked: true}, nil
}

func reportExec(_ execArgs, s execState) execResults { return s.Answer }

func planExec(p engine.Planning, a execArgs, s execState) (engine.Planned, execResults) {
	all := []string{"exit_code", "stderr", "stdout"}
	mayBeLeftOut := a.hasProof() || p.Unknown["creates"] || p.Unknown["unless"]
	if mayBeLeftOut || p.Unknown["read_only"] {
		all = append(all, "changed")
	}
	predicted := execResults{Changed: !a.ReadOnly}
	p.Observed = p.Observed && !(s.Checked && p.Behind)
	switch {
	case p.Unknown["argv"] || p.Unknown["shell"] || p.Unknown["script"]:
		return engine.Planned{Needed: true, Summary: "run a program (known during the run)", Unknown: all}, predicted
	case p.Observed && s.Checked && s.Created:
		return engine.Planned{Summary: "not needed: " + firstLine(*a.Unless) + " succeeds"}, execResults{}
	case p.Observed && a.Creates != nil && s.Created:
		return engine.Planned{Summary: fmt.Sprintf("%q already exists", *a.Creates)}, execResults{}
	case p.Observed && a.ReadOnly:
		return engine.Planned{Summary: a.commandLine()}, s.Answer
	}
	planned := engine.Planned{Needed: !a.ReadOnly, Summary: a.commandLine(), Unknown: all}
	if !p.Observed && a.Creates != nil {
		planned.Summary += fmt.Sprintf(", unless %q exists", *a.Creates)
	}
	if !p.Observed && a.Unless != nil {
		planned.Summary += ", unless " + firstLine(*a.Unless) + " succeeds"
	}
	return planned, predicted
}

// commandLine returns the command on one line.
func (a execArgs) commandLine() string {
	if a.Shell != nil {
		return "sh: " + firstLine(*a.Shell)
	}
	words := make([]string, len(a.Argv))
	for i, w := range a.Argv {
		words[i] = w
		if w == "" || strings.ContainsAny(w, " \t\n\"'\\$`*?;&|<>()") {
			words[i] = strconv.Quote(w)
		}
	}
	if a.Script != nil {
		words = slices.Insert(words, 0, describeScript(*a.Script))
	}
	return strings.Join(words, " ")
}

// firstLine returns the beginning of a shell command.
func firstLine(command string) string {
	first, rest, _ := strings.Cut(strings.TrimSpace(command), "\n")
	if strings.TrimSpace(rest) != "" {
		first += " …"
	}
	return first
}

// explainMissing adds the likely cause to the error about a program that was not found.
func (a execArgs) explainMissing(err error) error {
	switch program := a.command().Argv[0]; {
	case !errors.Is(err, fs.ErrNotExist):
	case a.Dir != nil:
		return fmt.Errorf("%w; the program or the directory %q does not exist on the host", err, *a.Dir)
	case strings.Contains(program, "/") && !path.IsAbs(program):
		return fmt.Errorf("%w; commands start in /, so for a script beside the playbook, write script = file(%q)", err, path.Clean(program))
	}
	return err
}

func applyExec(ctx context.Context, h engine.Hands, a execArgs, s execState) (execResults, error) {
	if h.Host == nil {
		return execResults{}, engine.Definite(errors.New("exec needs a host to run on; write on = localhost for this machine"))
	}
	if s.Created {
		return execResults{}, nil
	}
	command := a.command()
	if !a.Sensitive {
		command.Progress = followOutput(h.ShowOutput)
	}
	res, err := h.Host.Run(ctx, command)
	switch {
	case err == nil:
	case errors.Is(err, fs.ErrNotExist):
		return execResults{}, engine.Definite(a.explainMissing(err))
	case !errors.Is(err, conn.ErrOutcomeUnknown) && ctx.Err() == nil:
		return execResults{}, engine.Definite(err) // conn.Host guarantees that the program did not start
	default:
		return execResults{}, a.withOutputSoFar(err, res)
	}
	r, err := a.resultsOf(res)
	return r, engine.Definite(a.withOutput(err, res))
}

// resultsOf returns the results of a program that has ended. Its output must be complete
// and valid text, since values in a playbook are text: anything else would be passed on
// as something that the program did not write.
func (a execArgs) resultsOf(res conn.Result) (execResults, error) {
	r := execResults{Changed: !a.ReadOnly, ExitCode: res.ExitCode, Stdout: string(res.Stdout), Stderr: string(res.Stderr)}
	codes := a.SuccessCodes
	if codes == nil {
		codes = []int{0}
	}
	switch {
	case !slices.Contains(codes, res.ExitCode):
		text := fmt.Sprintf("the command %s exited with code %d", a.commandLine(), res.ExitCode)
		if tail := prose.LastLine(res.Stderr); tail != "" && !a.Sensitive {
			text += ": " + tail
		}
		return r, errors.New(text)
	case res.Truncated:
		return r, fmt.Errorf("the command %s wrote more than %d bytes; redirect its output to a file", a.commandLine(), conn.MaxOutput)
	case !utf8.Valid(res.Stdout):
		return r, fmt.Errorf("the output of %s on stdout is not UTF-8 text; encode it with base64", a.commandLine())
	case !utf8.Valid(res.Stderr):
		return r, fmt.Errorf("the output of %s on stderr is not UTF-8 text; encode it with base64", a.commandLine())
	}
	return r, nil
}

// withOutput attaches to an error, which may be nil, what the program has written.
func (a execArgs) withOutput(err error, res conn.Result) error {
	if err == nil {
		return nil
	}
	r := execResults{ExitCode: res.ExitCode}
	if !a.Sensitive {
		r.Stdout = strings.ToValidUTF8(string(res.Stdout), "\uFFFD")
		r.Stderr = strings.ToValidUTF8(string(res.Stderr), "\uFFFD")
	}
	return engine.WithAnswer(err, r)
}

// settleExec uses creates and unless to determine whether the program took effect. Without them
// this is unknown, and the operator has to check.
func settleExec(ctx context.Context, l engine.Look, a execArgs, before execState) (engine.Settlement, execResults, error) {
	if !a.hasProof() {
		return "", execResults{}, fmt.Errorf("%w for `%s`, since the task has no creates or unless", engine.ErrBlind, a.commandLine())
	}
	if !before.Checked {
		a.Unless = nil
	}
	s, err := observeExec(ctx, l, a)
	return plans.Settlement(s.Created, true), execResults{Changed: true}, err
}

func verifyExec(ctx context.Context, l engine.Look, a execArgs, _ execResults) error {
	if !a.hasProof() {
		return nil
	}
	switch s, err := observeExec(ctx, l, a); {
	case err != nil || s.Created:
		return err
	case a.Unless != nil:
		return fmt.Errorf("%s succeeded, but %s (unless) still fails", a.commandLine(), firstLine(*a.Unless))
	}
	return fmt.Errorf("%s succeeded, but %q does not exist", a.commandLine(), *a.Creates)
}

func advanceExec(host, _ string, a execArgs, _ execResults, w *world.World) {
	w.Host(host).RunsCommand, w.Host(host).WrittenWhole = true, nil
	if a.Creates != nil {
		w.Host(host).MarkPresent(*a.Creates)
	}
}
