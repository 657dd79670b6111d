package script

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/interp"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// pathPrograms are the commands with which scripts find the files beside them, without the operand.
var pathPrograms = []string{"dirname", "realpath", "realpath -e", "realpath -m", "readlink -f", "readlink -e", "readlink -m"}

// printsPath reports whether a command is one of the pathPrograms with one known operand.
func printsPath(argv []string) bool {
	last := len(argv) - 1
	if last < 1 || isComputed(argv[last]) || strings.HasPrefix(argv[last], "-") {
		return false
	}
	command := strings.Join(append([]string{path.Base(argv[0])}, argv[1:last]...), " ")
	return slices.Contains(pathPrograms, strings.TrimSuffix(command, " --"))
}

// printPath does what a command does for which printsPath holds.
func (h *hostFiles) printPath(ctx context.Context, argv []string) error {
	shell, operand := interp.HandlerCtx(ctx), argv[len(argv)-1]
	var output string
	switch {
	case path.Base(argv[0]) == "dirname":
		output = path.Dir(operand) + "\n"
	case operand == "":
		return interp.ExitStatus(1)
	default:
		resolved, err := h.findRealPath(ctx, operand)
		if err != nil {
			return err
		}
		output = resolved + "\n"
	}
	_, _ = io.WriteString(shell.Stdout, output) // it writes to memory and cannot fail
	return nil
}

// rewriteChangeDir returns a cd without the options, which the interpreter lacks.
func (h *hostFiles) rewriteChangeDir(ctx context.Context, argv []string) ([]string, error) {
	plain := lists.Without(argv, "-L", "-P", "--")
	if len(plain) != 2 || !slices.Contains(argv, "-P") {
		return plain, nil
	}
	dir, err := h.findRealPath(ctx, plain[1])
	return []string{"cd", dir}, err
}

// findRealPath returns the absolute path without links that a script means, or cmdline.Unknown. An error means that the host is lost.
func (h *hostFiles) findRealPath(ctx context.Context, name string) (string, error) {
	if !path.IsAbs(name) {
		name = interp.HandlerCtx(ctx).Dir + "/" + name // path.Join would remove a .. that follows a link
	}
	if isComputed(name) {
		return cmdline.Unknown, nil
	}
	resolved, err := h.resolveLinks(ctx, HostPaths(name))
	switch {
	case errors.Is(err, conn.ErrUnreachable):
		return "", h.noteError(name, err)
	case err != nil:
		return cmdline.Unknown, nil
	}
	return resolved, nil
}

// resolveLinks returns an absolute path without symbolic links. A .. leads to the parent of a link's target.
func (h *hostFiles) resolveLinks(ctx context.Context, name string) (resolved string, err error) {
	resolved = "/"
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." {
			if resolved, err = conn.Resolve(ctx, h.Reader, resolved); err != nil {
				return "", err
			}
		}
		resolved = path.Join(resolved, part)
	}
	return conn.Resolve(ctx, h.Reader, resolved)
}
