// Package etcdunit determines what etcd would start with on a host: its command line and
// variables, followed through start scripts; each setting with its value and the place
// that sets it; the version of etcd; and whether the host can run it at all. A Runner does that
// for a unit of systemd or for a static pod, and starts and stops it. All else only reads from the
// host: of etcd, it starts nothing but etcd --version. It must not know whether a setting is right
// or wrong.
// Begin reading at ReadHost, which joins Read for the next start and ReadProcess for the etcd that runs.
//
// This package joins its internal ones: unitfiles reads a unit, script and dockerrun follow its command to etcd, and
// textedit proposes the edits that a Configuration tries on an overlay.
package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/dockerrun"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/overlay"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/script"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// Start is what a unit gives to the etcd that it starts.
type Start struct {
	Argv []string          // of the unit, with variables expanded; the first is the program
	Env  map[string]string // of the last process, which runs etcd
	Args []string          // the arguments of etcd; nil if the unit starts nothing

	unit      unitfiles.Unit
	mainPID   int              // of the unit when it was read; 0 if it had none
	container *container.Spec  // nil unless all that the container is created with is known
	run       dockerrun.Result // zero unless a unit runs `docker run` or the like
	declared  declaration      // nil if a unit starts etcd
	process   *proc.Process    // nil unless this is the start of a process that runs: see ReadProcess
	host      conn.Reader
	chain     script.Chain
	sources   []source.File // texts that may have settings; the last takes precedence
	settings  map[string]Setting
	whyMore   string            // why etcd may get more settings than these: see Partial
	unlocated map[string]string // by flag, why a directory of a container cannot be found on the host
	whyUnread string            // why the settings cannot be determined; "" if they can

	surroundings   string // a checksum of what else the files declare, which no edit may change
	defaultDataDir string // on the host, of a container without the setting; "" if it is on no volume

	whyMayForce string // why a script may force a new cluster, although the settings do not; "" if none may
}

// Read determines what a unit would start with. The unit must be loaded. The result is
// empty for a unit that starts nothing. A missing file has no settings. A file that a start script
// uses and the user may not read leaves settings unknown; any other error of reading a file is returned.
// more is read in the same round trip as the files of the unit.
//
// A mask hides settings from Read. For the settings of a host, use ReadHost or ReadUnmasked.
func Read(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (Start, error) {
	return RunnerOf(u.Name).Next(ctx, r, u, more...)
}

func (unitRunner) Next(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (s Start, err error) {
	argv := slices.Clone(cmdline.OfEtcd(u.ExecStart))
	if len(argv) == 0 {
		return s, nil
	}
	argv[0] = strings.TrimLeft(argv[0], "@-:+!|")
	program := conn.Glance{What: conn.Stat, Path: argv[0]}
	files, err := unitfiles.Read(ctx, r, u, append(more, &program)...)
	if err != nil {
		return s, err
	}
	if errors.Is(program.Err, engine.ErrPresent) && proc.HasEtcdName(program.Path) { // a plan installs it
		program.Info = conn.Info{Path: program.Path, Mode: 0o755, Size: script.MinBinarySize}
		program.Err = nil
	}
	unit := cmdline.Process{Argv: cmdline.ExpandVariables(argv, files.Env), Env: files.Env}
	s, err = startOf(ctx, r, unit, program, files, script.Guess{})
	s.mainPID = u.MainPID
	if err != nil || u.LoadState == "masked" { // its scripts lack the variables of the unit
		return s, err
	}
	searched := overlay.Unnoted(r) // what is only searched is not a file of the configuration, which an edit may change
	for _, guess := range s.chain.ListOtherGuesses() {
		otherwise, err := startOf(ctx, searched, unit, program, files, guess)
		if err != nil {
			return s, err
		}
		s.keepAgreedSettings(otherwise)
	}
	s.whyMayForce, err = s.chain.FindForcing(ctx, searched, func() (bool, error) {
		otherwise, err := startOf(ctx, r, unit, program, files, script.Guess{ProgramsFail: true})
		by, why := otherwise.ForcesNewCluster()
		return by != "" || why != "", err
	})
	return s, err
}

// startOf follows the command of a unit to etcd. program and guess are as for script.Follow.
func startOf(ctx context.Context, r conn.Reader, unit cmdline.Process, program conn.Glance, files unitfiles.Unit, guess script.Guess) (Start, error) {
	t, err := script.Follow(ctx, r, unit, findWorkingDirectory(files), program, guess)
	if err != nil {
		return Start{}, err
	}
	end := t.LastStep()
	s := Start{Argv: unit.Argv, Env: end.Env, Args: cmdline.EtcdArgs(end.Argv, unit.Argv[1:]), unit: files, host: r, chain: t}
	client := dockerrun.Client{Process: end, User: files.Last("User").Value, Dir: s.absolutePath("."), Script: t.LastScript()}
	if s.run, err = dockerrun.Read(ctx, r, client); err != nil {
		return Start{}, err
	}
	s.sources = slices.Concat(files.Sources, t.Scripts, s.run.EnvFiles)
	s.whyUnread = cmp.Or(t.WhyUnread(), s.run.WhyUnread)
	if s.run.Spec != nil {
		s.Env, s.Args = s.run.Etcd.Env, s.run.Etcd.Argv[1:]
	}
	if s.run.IsComplete {
		s.container = s.run.Spec
	}
	if s.whyUnread == "" && !s.ShowsAll() {
		s.whyUnread = t.WhyOutputUnread()
	}
	if s.whyUnread != "" {
		s.Args = nil
		return s, nil
	}
	return s, s.readSettings(ctx)
}

var (
	versionLine = lazyregexp.New(`(?m)^etcd Version: (\d+\.\d+\.\d+\S*)`)
	versionTag  = lazyregexp.New(`^v?(\d+\.\d+\.\d+)`)
	taggedImage = lazyregexp.New(`(?:^|/)[\w.-]*etcd[\w.-]*:v?(\d+\.\d+\.\d+)`)
)

// Version returns the version of the etcd that will run, and its source. If the version
// is unknown it is "", and source is the reason. named, unless nil, is the program to ask.
// Version never starts a wrapper: Flatcar's first stops the running container.
func (s Start) Version(ctx context.Context, r conn.Reader, named *string) (version, source string, err error) {
	ask := ""
	switch {
	case named != nil:
		ask = *named
	case len(s.Argv) == 0:
		return "", "the unit has no start command", nil
	case s.runsImage():
		tag, source := s.imageTag()
		return versionTag.FindStringSubmatch(tag)[1], source, nil
	case s.etcdProgram() == "":
		return "", s.Argv[0] + " does not show which etcd it runs", nil
	default:
		ask = s.binaryToAsk()
	}
	if isLauncher, err := s.isLauncher(ctx, r, ask); err != nil {
		return "", "", err
	} else if isLauncher {
		return "", ask + " is a script or a launcher, which could start the member, so it is not asked for its version", nil
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{ask, "--version"}, Env: askingEnv(s.Env), Trusts: []string{ask}, Fixed: true})
	if err != nil {
		return "", "", err
	}
	found := versionLine.FindSubmatch(result.Stdout)
	if found == nil || result.ExitCode != 0 {
		return "", ask + " --version does not print an etcd version", nil
	}
	return string(found[1]), ask, nil
}

// Refuses asks the etcd on the host whether it can parse settings, given as --flag=value. The
// result is what it says of the first one that it cannot; "" if there is none, or if the unit
// does not show etcd's binary. With --version, etcd reads its flags and ends. It comes first, since
// the scripts of a sandbox look for it there.
func (s Start) Refuses(ctx context.Context, r conn.Reader, settings []string) (why string, err error) {
	program := s.binaryToAsk()
	if program == "" || s.runsImage() || len(settings) == 0 {
		return "", nil
	}
	if isLauncher, err := s.isLauncher(ctx, r, program); isLauncher {
		return "", err
	}
	argv := append([]string{program, "--version"}, settings...)
	result, err := r.Query(ctx, conn.Command{Argv: argv, Env: askingEnv(s.Env), Trusts: []string{program}})
	if err != nil || result.ExitCode == 0 {
		return "", err
	}
	why, _, _ = strings.Cut(strings.TrimSpace(string(result.Stderr)), "\n")
	if !strings.HasPrefix(why, "invalid ") && !strings.HasPrefix(why, "flag provided but not defined") {
		return "", nil // the program itself does not run
	}
	return why, nil
}

// archVariable lets etcd run on a processor that its release does not support. Without it, 3.4 on
// arm64 ends before it reads its flags, also --version.
const archVariable = "ETCD_UNSUPPORTED_ARCH"

// askingEnv returns the variables of the unit that etcd needs to say its version.
func askingEnv(env map[string]string) map[string]string {
	if env[archVariable] == "" {
		return nil
	}
	return map[string]string{archVariable: env[archVariable]}
}
