package script

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/interp"
	"mvdan.cc/sh/v3/syntax"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// errStarted ends the evaluation of a script that has started etcd.
var errStarted = errors.New("etcd is started")

// interpretScript runs a script in the interpreter. It returns the first program called
// etcd that the script starts, else the last program, or nil if there is none. It also
// reports whether the script runs that with exec.
func (t *follower) interpretScript(ctx context.Context, file *syntax.File, args []string, env map[string]string) (*cmdline.Process, bool, error) {
	run, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	var mu sync.Mutex // a pipe runs several programs at once
	var last *cmdline.Process
	etcd, replaces, commands := false, false, 0
	h := hostFiles{Reader: t.host, guess: t.guess, sources: &t.sources}
	start := func(ctx context.Context, argv []string) error {
		shell := interp.HandlerCtx(ctx)
		p := cmdline.Process{Argv: lists.Map(argv, HostPaths), Env: map[string]string{}}
		shell.Env.Each(func(name string, v expand.Variable) bool {
			delete(p.Env, name) // the last value counts
			if v.Exported && v.Kind == expand.String {
				p.Env[name] = HostPaths(v.Str)
			}
			return true
		})
		mu.Lock()
		defer mu.Unlock()
		if etcd {
			return errStarted
		}
		last = &p
		t.Dir = HostPaths(shell.Dir)
		t.usesOutput = t.usesOutput || shell.Stdout != io.Discard
		for name := range p.Env {
			t.noteVariable(name)
		}
		switch name := path.Base(argv[0]); {
		case p.StartsEtcd() && !slices.Contains(argv, "--version"):
			etcd = true
			return errStarted
		case printsPath(argv):
			return h.printPath(ctx, argv)
		case (name == "env" || name == "printenv") && len(argv) == 1:
			_, _ = io.WriteString(shell.Stdout, listVariables(p.Env))
		case name == "cat" && len(argv) > 1:
			return h.printFiles(ctx, argv[1:])
		default:
			_, _ = io.WriteString(shell.Stdout, t.guess.unknownText())
			if t.guess.ProgramsFail {
				return interp.ExitStatus(1)
			}
		}
		return nil
	}
	call := func(ctx context.Context, argv []string) ([]string, error) {
		mu.Lock()
		defer mu.Unlock()
		if !etcd {
			t.calls[interp.HandlerCtx(ctx).Pos] = true
		}
		switch commands++; {
		case etcd || commands > maxCommands:
			cancel() // an error does not end a loop
		case argv[0] == "exec" && len(argv) > 1:
			replaces = true
		case argv[0] == "cd":
			return h.rewriteChangeDir(ctx, argv)
		case slices.Equal(argv, []string{"pwd", "-P"}): // the builtin would resolve the links of this machine
			dir, err := h.findRealPath(ctx, ".")
			return []string{"echo", dir}, err
		case argv[0] == guardMark && (last == nil || last.MayRunEtcd()):
			return argv[1:], nil // no unknown output has led here, or the script has done its work
		case slices.Contains([]string{guardMark, "ulimit", "umask", "disown"}, argv[0]): // these builtins may fail only in the interpreter
			return []string{"true"}, nil
		}
		return argv, nil
	}
	var list []string
	for name, value := range env {
		list = append(list, name+"="+value)
	}
	list = append(list, "SANDBOX_ROOT="+sandboxRoot) // the last value counts; a script before has passed on ""
	shell, err := interp.New(
		interp.Dir("/"), interp.Env(environment{expand.ListEnviron(list...), &t.sources}), interp.Params(append([]string{"--"}, args...)...),
		interp.StdIO(nil, io.Discard, io.Discard), interp.CallHandler(call), interp.OpenHandler(h.open),
		interp.StatHandler(h.stat), interp.ReadDirHandler2(h.readDir), interp.AccessHandler(h.access),
		interp.ExecHandlers(func(interp.ExecHandlerFunc) interp.ExecHandlerFunc { return start }),
	)
	if err != nil {
		return nil, false, err
	}
	shell.Dir = path.Join("/", t.Dir) // interp.Dir accepts only a directory of this machine
	_ = shell.Run(run, file)          // the script's exit code does not matter, only what it starts
	mu.Lock()
	defer mu.Unlock()
	t.opened = append(t.opened, h.opened...)
	for name, v := range shell.Vars {
		t.noteVariable(name)
		t.values[name] = HostPaths(v.Str + strings.Join(v.List, " "))
	}
	unread, hostErr := h.failures()
	if err := errors.Join(hostErr, ctx.Err()); err != nil {
		return nil, false, err
	}
	t.unreadPaths.add(unread)
	if run.Err() != nil && !etcd {
		return nil, false, nil // the script waits for something
	}
	return last, replaces, nil
}
