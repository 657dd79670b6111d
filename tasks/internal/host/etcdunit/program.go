package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdbinary"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// etcdProgram returns the last program called etcd that the unit and its scripts start, which
// may itself be a script. "" if there is none, or if etcd runs in a container.
func (s Start) etcdProgram() string {
	if s.container != nil || cmdline.ContainerCommand(s.chain.LastStep().Argv) != nil {
		return "" // only its image has it
	}
	for _, p := range slices.Backward(s.chain.Steps) {
		if program := path.Clean(p.Launched().Argv[0]); path.IsAbs(program) && path.Base(program) == "etcd" {
			return program
		}
	}
	return ""
}

// binaryToAsk is etcdProgram, unless that is a script which ends in a binary such as etcd-v3.5.9.
func (s Start) binaryToAsk() string {
	program := s.etcdProgram()
	if program == "" {
		return ""
	}
	if last := path.Clean(s.chain.LastStep().Argv[0]); proc.HasEtcdName(last) && slices.Contains(s.chain.Binaries, last) {
		return last
	}
	return program
}

// Program returns the path of etcd on the host, or else of the program that the unit starts
// to run it. "" if the unit starts nothing.
func (s Start) Program() string {
	if len(s.Argv) == 0 {
		return ""
	}
	return cmp.Or(s.etcdProgram(), s.chain.Steps[0].Launched().Argv[0])
}

// User returns the user that etcd runs as; "" if this cannot be determined, as for a user that only an image knows.
func (s Start) User() string {
	if len(s.Argv) == 0 {
		return ""
	}
	if s.process != nil {
		return s.process.User
	}
	if user, _ := s.containerOwner(); user != "" {
		return user
	}
	started := s.chain.Steps[len(s.chain.Steps)-1].WithoutEnv()
	switch set := s.unit.Last("User"); {
	case s.InContainer(), set.Value == "" && path.Base(started.Argv[0]) != "etcd":
		return s.Env["ETCD_USER"] // of Container Linux's wrapper
	case set.Value != "":
		return set.Value
	}
	return "root"
}

// containerOwner returns the numbers of the user and the group that have to own the data of a container. user is "" if
// it is root, or not known.
func (s Start) containerOwner() (user, group string) {
	spec := s.knownContainer()
	if spec == nil {
		return "", ""
	}
	if user, group = spec.HostOwner(); user == "0" {
		return "", ""
	}
	return user, group
}

// UserSetting returns the User= of the unit with its file and line, if it decides who has to own
// the data; "" if etcd runs as root, in a container, or as a dynamic user.
func (s Start) UserSetting() string {
	set := s.unit.Last("User")
	isRoot := set.Value == "" || set.Value == "root" || set.Value == "0"
	hasSpecifier := strings.Contains(set.Value, "%")
	if isRoot || hasSpecifier || s.InContainer() || s.unit.HasDynamicUser() {
		return ""
	}
	return set.String()
}

// missingScript prints what a unit needs and the host does not have: "user" if the user $1
// does not exist, and each program among the other arguments that does not. $2 is the PATH for
// programs without a slash. A path is relative to the host's root in a sandbox.
const missingScript = `[ -z "$1" ] || id -u "$1" >/dev/null 2>&1 || echo user
search=$2
shift 2
for p do
  case $p in
    */*) [ -e ".$p" ] || [ -e "$p" ] ;;
    *) (PATH=$search; command -v "$p") >/dev/null 2>&1 ;;
  esac || printf '%s\n' "$p"
done`

// SystemdPath is where systemd looks for programs.
const SystemdPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// FindObstacles returns why the unit cannot run etcd on this host, whatever its settings: it
// runs something else, or its program or user does not exist. Each names file and line.
func (s Start) FindObstacles(ctx context.Context, r conn.Reader) (obstacles []string, err error) {
	if len(s.Argv) == 0 {
		return nil, nil
	}
	if s.declared != nil {
		return s.declared.findObstacles(s), nil
	}
	if !s.chain.MentionsEtcd(s.Env) {
		if p, _ := s.readProcess(ctx, r, s.mainPID); p != nil && len(writtenAfter(ctx, r, s.sources, p.Began)) == 0 {
			return nil, nil // these files have started etcd
		}
		return []string{fmt.Sprintf("the unit does not run etcd, but %s (%s)", s.Argv[0], s.whereStarted(s.Argv[0]))}, nil
	}
	oneshot, staysActive := s.unit.Last("Type"), s.unit.Last("RemainAfterExit")
	if oneshot.Value == "oneshot" && !slices.Contains([]string{"yes", "true", "on", "1"}, staysActive.Value) {
		obstacles = append(obstacles, fmt.Sprintf("the unit runs a one-shot command, not etcd (%s)", oneshot))
	}
	if s.unit.Last("RootDirectory").Value != "" || s.unit.Last("RootImage").Value != "" {
		return obstacles, nil // the unit's programs and users are not those of the host
	}
	user := s.unit.Last("User")
	name := user.Value
	if s.unit.HasDynamicUser() || strings.Contains(name, "%") || strings.Trim(name, "0123456789") == "" {
		name = "" // systemd makes the user, or needs none of that name
	}
	search := cmp.Or(s.chain.Steps[0].Env["PATH"], SystemdPath)
	result, err := r.Query(ctx, conn.Command{Argv: append([]string{"sh", "-c", missingScript, "sh", name, search}, s.chain.Programs(s.etcdProgram())...), Brief: true})
	if errors.Is(err, engine.ErrImagined) {
		// A plan can read files only.
		result.Stdout, err = nil, nil
		if path.IsAbs(s.Argv[0]) && strings.Contains(path.Base(s.Argv[0]), "etcd") {
			result.Stdout = []byte(s.Argv[0])
		}
	}
	if err != nil {
		return obstacles, err
	}
	for missing := range strings.Lines(string(result.Stdout)) {
		switch missing = strings.TrimSpace(missing); {
		case missing == "user":
			obstacles = append(obstacles, fmt.Sprintf("the user %s does not exist (%s)", name, user))
		case isMissing(ctx, r, missing):
			obstacles = append(obstacles, fmt.Sprintf("the binary %s does not exist (%s)", missing, s.whereStarted(missing)))
		}
	}
	return obstacles, nil
}

// isMissing reports whether a program does not exist, rather than being in a directory that
// the login cannot read.
func isMissing(ctx context.Context, r conn.Reader, program string) bool {
	if !path.IsAbs(program) {
		return true
	}
	_, err := r.Stat(ctx, path.Clean(program))
	return errors.Is(err, fs.ErrNotExist)
}

// whereStarted returns the file and line that start a program.
func (s Start) whereStarted(program string) string {
	if at := s.locate(Setting{Name: program, Value: program}); at != "" {
		return at
	}
	if exec := s.unit.Last("ExecStart"); exec.Name != "" {
		return fmt.Sprintf("%s:%d", exec.Path, exec.Line)
	}
	return "ExecStart= of the unit"
}

// PlainUser returns the user and the group of etcd, if they alone decide which files it may read.
// user is "" if more does, or if this cannot be determined. group is "" for that of the user.
func (s Start) PlainUser() (user, group string) {
	more := []string{"SupplementaryGroups", "AmbientCapabilities", "BindPaths", "BindReadOnlyPaths", "ExecStartPre"}
	hasMoreRights := slices.ContainsFunc(more, func(name string) bool { return s.unit.Last(name).Value != "" })
	startsAsRoot := s.unit.Last("User").Value == "" && !s.InContainer() && !s.unit.HasDynamicUser()
	wrapperSetsUser := startsAsRoot && s.Env["ETCD_USER"] != "" && s.User() != "root"
	hasUser := s.UserSetting() != "" || wrapperSetsUser
	if !hasUser || hasMoreRights {
		return "", ""
	}
	return s.User(), s.unit.Last("Group").Value
}

// isLauncher is etcdbinary.IsLauncher, which saves the round trip for a binary that was seen.
func (s Start) isLauncher(ctx context.Context, r conn.Reader, program string) (bool, error) {
	if slices.Contains(s.chain.Binaries, program) {
		return false, nil
	}
	return etcdbinary.IsLauncher(ctx, r, program)
}
