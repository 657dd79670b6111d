package configure

import (
	"bytes"
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/flags"
)

// StartProblems is why a unit whose etcd does not serve cannot start it, whatever its data.
type StartProblems struct {
	Version  string   // of the program; "" if it is not known
	Program  []string // each with its place
	Settings []string // likewise
}

// FindStartProblems looks at the program and at all settings.
func FindStartProblems(ctx context.Context, r conn.Reader, start etcdunit.Start) (p StartProblems, err error) {
	if p.Program, err = start.FindObstacles(ctx, r); err != nil || len(p.Program) > 0 {
		return p, err
	}
	version, source, askErr := start.Version(ctx, r, nil)
	if version == "" && !start.InContainer() && start.HostPath(start.Program()) != "" {
		if why := cmp.Or(whyNotExecutable(ctx, r, start.Program()), whyNoProgram(ctx, r, start.Program())); why != "" {
			p.Program = []string{why}
			return p, nil
		}
	}
	if _, image := start.Image(); version == "" && !image && !start.InContainer() && path.Base(start.Program()) == "etcd" {
		if askErr != nil {
			source = askErr.Error()
		}
		p.Program = []string{"its program does not run: " + source}
		return p, ctx.Err()
	}
	p.Version = version
	if p.Settings, err = flags.FindRejected(ctx, r, start); err != nil || len(p.Settings) > 0 {
		return p, err
	}
	// The data is judged by itself.
	given := slices.DeleteFunc(start.Flags(), func(flag string) bool { return flag == "data-dir" || flag == "name" })
	p.Settings, err = findUnusable(ctx, r, start, version, given, true)
	return p, err
}

// whyNoProgram says that Linux cannot run a file, by its first bytes; "" if it can, or if they cannot be read.
func whyNoProgram(ctx context.Context, r conn.Reader, file string) string {
	head, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", `head -c 4 "$SANDBOX_ROOT$1"`, "sh", file}})
	if err != nil || head.ExitCode != 0 || !path.IsAbs(file) || bytes.HasPrefix(head.Stdout, []byte("#!")) || string(head.Stdout) == "\x7fELF" {
		return ""
	}
	return "the program " + file + " is damaged: it is neither a binary nor a script"
}
