// Package script follows a unit's command through its start scripts to etcd. It reads a host's files and runs nothing.
// It must not know supervisors, edits, or which settings result from the command that it finds.
package script

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// Many units start etcd with a script. To determine the final arguments and variables,
// the script runs in an interpreter that cannot change anything: it reads the host's
// files, and starts no program. Each program is assumed to succeed, and its output is
// unknown.

const (
	// maxScriptSize is the largest size of a script in bytes. A larger file is a binary:
	// etcd is a thousand times larger.
	maxScriptSize = 64 << 10
	// MinBinarySize is a size in bytes that every etcd has, and no start script.
	MinBinarySize = 4 << 20
	// maxScripts is how many scripts may start each other in turn.
	maxScripts = 5
	// scriptTimeout and maxCommands limit one script, which may wait for something in a loop.
	maxCommands   = 5000
	scriptTimeout = 5 * time.Second
	// sandboxRoot is the placeholder for the directory with the files of a sandbox's host.
	// Scripts there put SANDBOX_ROOT before paths.
	sandboxRoot = "/\uFFFB"
)

// HostPaths replaces the paths in a script's text by those of the host.
func HostPaths(text string) string { return strings.ReplaceAll(text, sandboxRoot, "") }

// Direct returns the chain of a process that no script starts.
func Direct(p cmdline.Process) Chain { return Chain{Steps: []cmdline.Process{p}} }

// Follow returns the chain that begins with a unit's command in the directory dir. program is the Stat of its first word.
// An error means that the host cannot be read.
func Follow(ctx context.Context, host conn.Reader, first cmdline.Process, dir string, program conn.Glance, guess Guess) (Chain, error) {
	t := newFollower(host, first, dir, guess)
	if err := t.followScripts(ctx, program); err != nil {
		return Chain{}, err
	}
	t.dropUnsureSteps()
	if !t.needsTrial() {
		return t.Chain, nil
	}
	guess.isTrial = true
	trial := newFollower(host, first, dir, guess)
	if err := trial.followScripts(ctx, program); err != nil {
		return Chain{}, err
	}
	t.setsTrialVariable = trial.setsTrialVariable
	return t.Chain, nil
}

// follower builds a Chain.
type follower struct {
	Chain
	host    conn.Reader
	guess   Guess
	sources sourceVariables
	unsure  int // how many of the last steps are only the last program that a script has run

	usesOutput    bool // a script captures or redirects the output of a program
	computesNames bool // see the function
}

func newFollower(host conn.Reader, first cmdline.Process, dir string, guess Guess) *follower {
	t := &follower{Chain: Direct(first), host: host, guess: guess}
	t.Dir = dir
	return t
}

// followScripts evaluates one script after the other until one starts another program.
// info describes the unit's program on the host. It returns an error only if the host
// cannot be read.
func (t *follower) followScripts(ctx context.Context, info conn.Glance) error {
	t.execution = execution{map[syntax.Pos]bool{}, map[string]string{}}
	for range maxScripts {
		p := t.Steps[len(t.Steps)-1].Launched()
		if slices.Contains(cmdline.ContainerPrograms, path.Base(p.Argv[0])) {
			return nil // podman's docker is a script, which says nothing about etcd
		}
		name, text, args, err := t.readScript(ctx, p, info)
		if err != nil || text == "" {
			return err
		}
		t.Scripts = append(t.Scripts, source.File{Path: name, Text: text})
		file, err := syntax.NewParser().Parse(strings.NewReader(t.sources.rename(name, text)), name)
		if err != nil {
			t.code, t.Broken = t.code+text, err.Error()
			return nil
		}
		var code strings.Builder // the parser has left comments out
		if err := syntax.NewPrinter().Print(&code, file); err != nil {
			return err
		}
		t.code += code.String()
		t.computesNames = t.computesNames || computesNames(file)
		syntax.Walk(file, runInForeground)
		syntax.Walk(file, dropLoggers)
		syntax.Walk(file, inlineEnvFiles)
		markGuards(file)
		next, replaces, err := t.interpretScript(ctx, file, args, p.Env)
		if err != nil {
			return err
		}
		if next == nil {
			t.Broken = name + startsNothing
			return nil
		}
		t.Steps = append(t.Steps, *next)
		t.unsure++
		if next.MayRunEtcd() || (replaces && t.unsure == 1) {
			t.unsure = 0
		}
		info = conn.Glance{What: conn.Stat, Path: path.Clean(next.Launched().Argv[0])}
		if path.IsAbs(info.Path) {
			conn.LookAt(ctx, t.host, &info)
		}
	}
	t.Broken = "its scripts start each other in a loop"
	return nil
}

const startsNothing = " does not start any binary that etcdplay can identify"

// dropUnsureSteps ends the chain at a script that has not reached etcd, with the variables that it
// has exported so far. The options of its last program, such as id or mkdir, are not etcd's.
func (t *follower) dropUnsureSteps() {
	if t.unsure == 0 {
		return
	}
	script := len(t.Steps) - t.unsure - 1
	t.Steps = append(t.Steps[:script+1], cmdline.Process{Argv: t.Steps[script].Launched().Argv, Env: t.Steps[len(t.Steps)-1].Env})
	t.Broken = cmp.Or(t.Broken, t.Scripts[script].Path+startsNothing)
}

// runInForeground makes the interpreter wait for what a script starts in the background, which may be etcd.
// A loop there may never end, and runs once, unless it reads lines.
func runInForeground(n syntax.Node) bool {
	if s, ok := n.(*syntax.Stmt); ok && s.Background {
		s.Background = false
		for n := range syntax.Preorder(s) {
			if loop, ok := n.(*syntax.WhileClause); ok && !slices.ContainsFunc(loop.Cond, readsLine) {
				loop.Do = append(loop.Do, newCommand("break"))
			}
		}
	}
	return true
}

// dropLoggers empties each >(…). Its programs run beside the script, so they could be taken for the script's last program.
func dropLoggers(n syntax.Node) bool {
	if pipe, ok := n.(*syntax.ProcSubst); ok && pipe.Op == syntax.CmdOut {
		pipe.Stmts = []*syntax.Stmt{newCommand("true")}
	}
	return true
}

func readsLine(s *syntax.Stmt) bool {
	c, ok := s.Cmd.(*syntax.CallExpr)
	return ok && len(c.Args) > 0 && c.Args[0].Lit() == "read"
}

func newCommand(name string) *syntax.Stmt {
	return &syntax.Stmt{Cmd: &syntax.CallExpr{Args: []*syntax.Word{newWord(name)}}}
}

func newWord(text string) *syntax.Word {
	return &syntax.Word{Parts: []syntax.WordPart{&syntax.Lit{Value: text}}}
}

// readScript returns the shell script that a process runs, and its arguments; "" if it
// runs none.
func (t *follower) readScript(ctx context.Context, p cmdline.Process, info conn.Glance) (name, text string, args []string, err error) {
	file, rest := path.Clean(p.Argv[0]), p.Argv[1:]
	if slices.Contains(cmdline.Shells, path.Base(file)) {
		command := false
		for len(rest) > 0 && (strings.HasPrefix(rest[0], "-") || strings.HasPrefix(rest[0], "+")) {
			option := rest[0]
			rest = rest[1:]
			long := strings.HasPrefix(option, "--")
			command = command || (!long && strings.Contains(option, "c"))
			if !long && strings.HasSuffix(option, "o") && len(rest) > 0 {
				rest = rest[1:] // -o has a value
			}
		}
		switch {
		case len(rest) == 0:
			return "", "", nil, nil
		case command:
			return "", rest[0], rest[min(2, len(rest)):], nil
		}
		file, rest = path.Clean(rest[0]), rest[1:]
		info = conn.Glance{What: conn.Stat, Path: file}
		conn.LookAt(ctx, t.host, &info)
	}
	if !path.IsAbs(file) || errors.Is(info.Err, fs.ErrNotExist) {
		return "", "", nil, nil
	}
	if info.Err != nil {
		return "", "", nil, info.Err
	}
	if info.Info.Mode.IsRegular() && info.Info.Size >= MinBinarySize {
		t.Binaries = append(t.Binaries, file)
	}
	if !info.Info.Mode.IsRegular() || info.Info.Size > maxScriptSize {
		return "", "", nil, nil
	}
	content, err := t.host.ReadFile(ctx, file)
	first, _, _ := strings.Cut(string(content), "\n")
	interpreter, ok := strings.CutPrefix(first, "#!")
	if err != nil || !ok {
		return "", "", nil, err
	}
	if !slices.ContainsFunc(strings.Fields(interpreter), func(w string) bool { return slices.Contains(cmdline.Shells, path.Base(w)) }) {
		t.Scripts, t.code, t.Broken = append(t.Scripts, source.File{Path: file, Text: string(content)}), t.code+string(content), file+" is not a shell script"
		return "", "", nil, nil
	}
	return file, string(content), rest, nil
}
