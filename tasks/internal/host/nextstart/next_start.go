// Package nextstart says whether etcd would accept the binary and the settings of its next start. It knows which values etcd
// takes, and which settings conflict. It must not edit settings. Begin reading at ReadNextStart.
package nextstart

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdbinary"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// LacksData reports whether a data directory is shown to have no data. After move-data, member is a file there.
func LacksData(ctx context.Context, r conn.Reader, dir string) bool {
	member, err := r.Stat(ctx, path.Join(dir, "member"))
	return errors.Is(err, fs.ErrNotExist) || (err == nil && member.Mode.IsRegular())
}

// NextStart is what a unit would start, compared with the etcd that it runs.
type NextStart struct {
	etcdunit.Changes
	Version string `json:"version,omitempty"` // "" if it is not known
	// Problems say why the etcd that runs would not come back, each with its place.
	Problems []string `json:"problems,omitempty"`
	// ProgramFails says that the cause of the Problems is the program, and not its settings.
	ProgramFails bool `json:"program_fails,omitempty"`
}

// ReadNextStart compares start with the main process of its unit; pid is 0 if it has none. Only
// what has changed can be a problem: etcd has started with the rest.
func ReadNextStart(ctx context.Context, r conn.Reader, start etcdunit.Start, pid int) (n NextStart, err error) {
	if n.Changes, err = start.Changes(ctx, r, pid); err != nil {
		return n, err
	}
	p, err := findProblems(ctx, r, start, &n.Changes)
	if n.Version = p.Version; pid != 0 {
		n.Problems, n.ProgramFails = slices.Concat(p.Program, p.Settings), len(p.Program) > 0
	}
	return n, err
}

// StartProblems is why a unit whose etcd does not serve cannot start it, whatever its data.
type StartProblems struct {
	Version  string   // of the program; "" if it is not known
	Program  []string // each with its place
	Settings []string // likewise
}

// FindStartProblems reads the program and at all settings.
func FindStartProblems(ctx context.Context, r conn.Reader, start etcdunit.Start) (p StartProblems, err error) {
	return findProblems(ctx, r, start, nil)
}

// findProblems says why a unit cannot start etcd. since is what has changed since a start that has worked; nil if
// none has.
func findProblems(ctx context.Context, r conn.Reader, start etcdunit.Start, since *etcdunit.Changes) (p StartProblems, err error) {
	if p.Program, err = start.FindObstacles(ctx, r); err != nil || len(p.Program) > 0 {
		if since != nil && whyNotExecutable(ctx, r, start.Program()) == "" {
			p.Program, p.Settings = nil, p.Program
		}
		return p, err
	}
	version, source, askErr := start.Version(ctx, r, nil)
	if askErr != nil {
		source = askErr.Error()
	}
	if p.Version = version; version == "" && !start.InContainer() {
		why := ""
		if start.HostPath(start.Program()) != "" {
			why = whyNotExecutable(ctx, r, start.Program())
		}
		isLauncher, _ := etcdbinary.IsLauncher(ctx, r, start.Program()) // which is true after an error
		switch _, image := start.Image(); {
		case why != "":
		case since == nil && isDamaged(ctx, r, start.HostPath(start.Program())):
			why = "the executable " + start.Program() + " is damaged: it is neither a binary nor a script"
		case image || isLauncher || path.Base(start.Program()) != "etcd":
		case since == nil:
			why = "its binary does not run: " + source
		case since.Program:
			why = "its binary was replaced by one that does not run: " + source
		}
		if why != "" {
			return StartProblems{Program: []string{why}}, ctx.Err()
		}
	}
	if p.Settings = startfile.FindBroken(ctx, r, start, version); len(p.Settings) > 0 {
		return p, nil
	}
	// The data of a member that is down is judged by itself.
	changed, exact := slices.DeleteFunc(start.Flags(), func(flag string) bool { return flag == "data-dir" || flag == "name" }), true
	if since != nil {
		if changed, exact = since.Settings, len(since.Files) == 0; !exact {
			changed = start.Flags()
		}
		if askErr != nil || len(changed) == 0 && !since.Program { // the login may lack the permission to run etcd
			return p, nil
		}
	}
	if p.Settings, err = FindRejected(ctx, r, start); err != nil || len(p.Settings) > 0 {
		return p, err
	}
	p.Settings, err = findUnusable(ctx, r, start, version, changed, exact)
	return p, err
}

// isDamaged reports whether the first bytes of a file show that Linux cannot run it.
func isDamaged(ctx context.Context, r conn.Reader, file string) bool {
	head, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", `head -c 4 "./$1"`, "sh", file}})
	return err == nil && head.ExitCode == 0 && path.IsAbs(file) && !bytes.HasPrefix(head.Stdout, []byte("#!")) && string(head.Stdout) != "\x7fELF"
}

// whyNotExecutable says why nobody can run a program; "" if somebody can, or if that is not known.
func whyNotExecutable(ctx context.Context, r conn.Reader, program string) string {
	if !path.IsAbs(program) {
		return ""
	}
	switch info, err := conn.Follow(ctx, r, path.Clean(program)); {
	case errors.Is(err, fs.ErrNotExist):
		return "the binary " + program + " does not exist"
	case err == nil && info.Mode.Perm()&0o111 == 0:
		return fmt.Sprintf("the binary %s is not executable (mode %04o)", program, info.Mode.Perm())
	}
	return ""
}

// isRefusedLate reports whether etcd refuses at its start a value that checkText refuses. For other flags,
// checkText is stricter than etcd.
func isRefusedLate(flag, value string) bool {
	if flag == "auth-token" {
		_, err := parseTokens(value)
		return err != nil
	}
	if flag == "log-level" {
		return checkText(flag, strings.ToLower(value)) != nil && !strings.EqualFold(value, "dpanic")
	}
	return slices.Contains([]string{"auto-compaction-mode", "auto-compaction-retention", "tls-min-version", "tls-max-version"}, flag)
}

// findUnusable returns the settings among changed with which a member that has data cannot start.
// exact says that changed has no setting with which etcd runs.
func findUnusable(ctx context.Context, r conn.Reader, start etcdunit.Start, version string, changed []string, exact bool) (problems []string, err error) {
	if why := LocateConflict(start, changed); why != "" {
		problems = append(problems, why)
	}
	isMissing := func(file string) bool {
		_, err := r.Stat(ctx, file)
		return errors.Is(err, fs.ErrNotExist)
	}
	var given, refused []string
	for _, flag := range changed {
		set, _ := start.Setting(flag)
		if set.Value == "" || !etcdflags.IsKnown(flag) || Unsupported(version, flag) != "" {
			continue // etcd ignores it
		}
		if file := start.HostPath(set.Value); strings.HasSuffix(flag, "-file") && file != "" && isMissing(file) {
			problems = append(problems, fmt.Sprintf("%s does not exist (%s)", file, set))
		}
		if err := checkText(flag, set.Value); err != nil && exact && isRefusedLate(flag, set.Value) {
			refused = append(refused, fmt.Sprintf("etcd refuses %s: %v", set, err))
		}
		if start.Value("config-file") == "" { // whose values have other forms than those of flags
			given = append(given, "--"+flag+"="+set.Value)
		}
	}
	if slices.Contains(changed, "data-dir") || slices.Contains(changed, "name") {
		if dir, _ := start.DataDir(); dir.Value != "" && (!start.GuessesDataDir() || exact) && LacksData(ctx, r, dir.Value) {
			problems = append(problems, fmt.Sprintf("its data directory would be %s, which contains no member data", dir.Value))
		}
	}
	why, err := start.Refuses(ctx, r, given)
	if why != "" {
		problems = append(problems, "etcd "+version+" refuses its settings: "+why)
	} else {
		problems = append(problems, refused...)
	}
	return problems, err
}
