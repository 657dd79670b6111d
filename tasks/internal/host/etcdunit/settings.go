package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// Setting is one setting that etcd would start with.
type Setting struct {
	Flag  string // its flag, without dashes
	Value string // as etcd understands it: "true" for TRUE, and for a flag without a value
	Name  string // as written: --wal-dir, ETCD_WAL_DIR, or wal-dir in a configuration file
	At    string // file and line, such as "/etc/default/etcd:3"; "" if unknown

	written string // the value in another spelling; "" if it is written as Value
}

// String returns the setting as written, with its file and line.
func (s Setting) String() string {
	text := s.Name + "=" + cmp.Or(s.written, s.Value)
	if s.At != "" {
		text += " in " + s.At
	}
	return text
}

// readSettings sets the settings, without their file and line. Flags override variables,
// and etcd ignores empty variables. With a configuration file, etcd ignores all other
// settings.
func (s *Start) readSettings(ctx context.Context) error {
	s.settings = settingsOf(s.Env, s.Args)
	if s.InContainer() {
		s.useHostPaths()
	}
	file, ok := s.settings["config-file"]
	if !ok || file.Value == "" {
		return nil
	}
	if spec := s.run.Spec; spec != nil && spec.HostPath(file.Value) == "" {
		file.At = s.locate(file)
		s.whyUnread = cmp.Or(s.run.WhyUnlocated(file.Value), fmt.Sprintf("the configuration file is not on a volume that the host shows (%s)", file))
		return nil
	}
	content, file, err := s.readConfig(ctx, file)
	name := s.absolutePath(file.Value)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.whyUnread = fmt.Sprintf("the configuration file %s does not exist (%s)", strings.ReplaceAll(name, cmdline.Unknown, "?"), file)
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	}
	settings, err := parseConfig(content)
	if err != nil {
		s.whyUnread = fmt.Sprintf("the configuration file %s (%s) cannot be read: %v", name, file, err)
		return nil
	}
	s.sources = append(s.sources, source.File{Path: name, Text: string(content)})
	s.settings = settings
	s.settings["config-file"] = file
	if s.hasKnownMounts() {
		s.useHostPaths()
	}
	return nil
}

// hasKnownMounts reports whether etcd runs in a container whose mounts were read.
func (s *Start) hasKnownMounts() bool {
	return s.knownContainer() != nil || (s.process != nil && s.process.Contained)
}

// useHostPaths replaces directories in a container by those of the host. They come from its volumes. If those are not
// known and a script starts the container, they come from the unit's own settings. A directory that is on no volume
// is removed.
func (s *Start) useHostPaths() {
	ofUnit := map[string]Setting{}
	if len(s.chain.Steps) > 1 && !s.hasKnownMounts() {
		ofUnit = settingsOf(s.chain.Steps[0].Env, s.Argv[1:])
	}
	s.defaultDataDir = ""
	s.unlocated = map[string]string{}
	if spec := s.container; spec != nil && s.settings["data-dir"].Value == "" {
		written := func(flag string) string { return s.settings[flag].Value }
		s.defaultDataDir = spec.HostPath(etcdflags.Effective(written, "data-dir"))
	}
	for _, flag := range []string{"data-dir", "wal-dir"} {
		set, ok := ofUnit[flag]
		if !ok {
			set, ok = s.settings[flag]
			s.unlocated[flag] = s.run.WhyUnlocated(set.Value)
			if !strings.Contains(set.Value, cmdline.Unknown) {
				set.Value = s.onVolume(set.Value)
			}
		}
		if ok && set.Value != "" {
			s.settings[flag] = set
		} else {
			delete(s.settings, flag)
		}
	}
}

// settingsOf returns the settings in the variables and arguments of etcd.
func settingsOf(env map[string]string, args []string) map[string]Setting {
	all := map[string]Setting{}
	for name, value := range env {
		if bare, ok := strings.CutPrefix(name, "ETCD_"); ok && value != "" {
			flag := strings.ToLower(strings.ReplaceAll(bare, "_", "-"))
			all[flag] = newSetting(flag, name, value)
		}
	}
	for i, w := range args {
		flag, value, valued := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(w, "-"), "-"), "=")
		if w == "--" {
			break
		}
		if !cmdline.IsFlag(w) || flag == "" {
			continue
		}
		if !valued && i+1 < len(args) && !cmdline.IsFlag(args[i+1]) {
			value, valued = args[i+1], true
		}
		if !valued {
			value = "true"
		}
		all[flag] = newSetting(flag, "--"+flag, value)
	}
	return all
}

// locate returns the file and line that set a setting, or else the process that has it.
func (s *Start) locate(set Setting) string {
	at := source.Locate(s.sources, set.Name, cmp.Or(set.written, set.Value), set.Value == "true")
	if at == "" && s.process != nil {
		return s.process.String()
	}
	return at
}

// Setting returns the value that etcd would start with for a flag. If this cannot be
// determined, why is the reason, else "". If the flag is not set, the Setting has no Name,
// and etcd uses its default.
func (s Start) Setting(flag string) (set Setting, why string) {
	if s.whyUnread != "" {
		return Setting{Flag: flag}, s.whyUnread
	}
	set, ok := s.settings[flag]
	if ok {
		set.At = s.locate(set)
	}
	switch {
	case ok && strings.Contains(set.Value, cmdline.Unknown):
		return Setting{Flag: flag}, fmt.Sprintf("%s depends on the output of a command, in %s", set.Name, set.At)
	case !ok && s.unlocated[flag] != "":
		return Setting{Flag: flag}, s.unlocated[flag]
	case !ok && s.whyMore != "":
		return Setting{Flag: flag}, s.whyMore
	case !ok && s.process != nil && s.process.Env == nil && s.settings["config-file"].Value == "":
		return Setting{Flag: flag}, "the SSH user is not allowed to read the environment of " + s.process.String()
	case !ok && cmdline.HasUnknownArgs(s.Args):
		return Setting{Flag: flag}, "the arguments of etcd depend on the output of a command, in " + s.chain.LastScript()
	}
	return set, ""
}

// Partial returns the start as far as a plan knows it. Setting cannot determine the unknown flags. With mayHaveMore, it
// also cannot determine a flag that is not set.
func (s Start) Partial(unknown []string, mayHaveMore bool) Start {
	const why = "the setting is known only during the run"
	unlocated := map[string]string{}
	maps.Copy(unlocated, s.unlocated)
	s.settings, s.unlocated = maps.Clone(s.settings), unlocated
	for _, flag := range unknown {
		delete(s.settings, flag)
		s.unlocated[flag] = why
	}
	if mayHaveMore {
		s.whyMore = why
	}
	return s
}

// Determines reports whether Setting can determine all of these flags.
func (s Start) Determines(flags ...string) bool {
	return !slices.ContainsFunc(flags, func(flag string) bool {
		_, why := s.Setting(flag)
		return why != ""
	})
}

// Value returns that of Setting; "" if the flag is not set, or if that cannot be determined.
// For the value that etcd uses, call Effective.
func (s Start) Value(flag string) string {
	set, _ := s.Setting(flag)
	return set.Value
}

// Effective returns the value that etcd uses for a flag, with the defaults of etcdflags.Effective. It is "" if
// that cannot be determined, for example because a wrapper may set the flag. The data directory is that of DataDir.
func (s Start) Effective(flag string) string {
	isKnown := true
	value := etcdflags.Effective(func(flag string) string {
		set, why := s.Setting(flag)
		if why != "" || (set.Name == "" && !s.ShowsAll()) {
			isKnown = false
		}
		return set.Value
	}, flag)
	if !isKnown {
		return ""
	}
	if flag == "data-dir" {
		dir, _ := s.DataDir() // it has no value if there is a reason
		return dir.Value
	}
	return value
}

// Unclear returns why the settings cannot be determined; "" if they can.
func (s Start) Unclear() string {
	if s.whyUnread == "" && s.chain.Broken != "" {
		return "the settings of etcd depend on a script that cannot be evaluated: " + s.chain.Broken
	}
	return s.whyUnread
}

// ShowsAll reports whether etcd has no other settings than those of s. A program that is not etcd may add some.
func (s Start) ShowsAll() bool {
	switch {
	case len(s.Argv) == 0 || s.whyUnread != "" || s.chain.Broken != "": // the start was not followed up to etcd
		return false
	case cmdline.HasUnknownArgs(s.Args) || s.chain.TakesOutput(): // a script computes settings
		return false
	case s.run.IsPartial:
		return false
	case s.process != nil:
		return s.process.Env != nil
	}
	return s.InContainer() || s.etcdProgram() != "" || strings.HasPrefix(path.Base(s.chain.LastStep().Argv[0]), "etcd")
}

// GuessesDataDir reports whether DataDir is a default or a relative path, which a script may have changed.
func (s Start) GuessesDataDir() bool {
	return !path.IsAbs(s.Value("data-dir")) && (len(s.chain.Scripts) > 0 || !s.ShowsAll())
}

// DataDir returns the data directory as an absolute path. If no setting has it, it is etcd's
// default, and the Setting has no Name; if that is on no volume of a container, it has no Value either.
// If this cannot be determined, why is the reason, else "".
func (s Start) DataDir() (dir Setting, why string) {
	dir, why = s.Setting("data-dir")
	switch {
	case s.process != nil && !path.IsAbs(dir.Value) && s.process.DataDir() != "":
		return Setting{Flag: "data-dir", Value: s.process.DataDir(), Name: dir.Name, At: s.process.String()}, ""
	case s.process != nil && !path.IsAbs(dir.Value) && s.process.Dir == "":
		return Setting{Flag: "data-dir"}, "the SSH user is not allowed to read the working directory of " + s.process.String()
	case why != "", len(s.Argv) == 0:
		return dir, why
	case dir.Value != "":
		dir.Value = misread(s.outsideUnit(s.absolutePath(dir.Value)))
		return dir, ""
	case s.defaultDataDir != "" && !strings.Contains(s.defaultDataDir, cmdline.Unknown):
		return Setting{Flag: "data-dir", Value: s.defaultDataDir}, ""
	case s.InContainer() || s.chain.Broken != "" || path.Base(s.chain.LastStep().Argv[0]) != "etcd":
		return Setting{Flag: "data-dir"}, ""
	}
	return Setting{Flag: "data-dir", Value: s.outsideUnit(s.absolutePath(etcdflags.Effective(s.Value, "data-dir")))}, ""
}

// LogOutside returns the setting that places the log of etcd outside its data directory;
// one without a Name if the log is inside. dataDir is the data directory if no setting
// has it. If this cannot be determined, why is the reason, else "".
func (s Start) LogOutside(dataDir string) (log Setting, why string) {
	log, why = s.Setting("wal-dir")
	if data, _ := s.DataDir(); data.Name != "" {
		dataDir = data.Value
	}
	if log.Value == "" {
		return Setting{}, why
	}
	log.Value = s.outsideUnit(s.absolutePath(log.Value))
	if log.Value == rawformat.DefaultDirs(dataDir).WAL {
		return Setting{}, why
	}
	return log, why
}

// ElectionTimeout returns the member's election timeout; 0 for etcd's default.
func (s Start) ElectionTimeout() time.Duration {
	n, err := strconv.ParseInt(s.Value("election-timeout"), 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	return time.Duration(n) * time.Millisecond
}

// Quota returns the size of the database from which on etcd refuses writes. Without the
// setting, or with 0, it is 2 GiB; a negative one means no limit.
func (s Start) Quota() int64 {
	set, why := s.Setting("quota-backend-bytes")
	n, err := strconv.ParseInt(cmp.Or(set.Value, "0"), 10, 64)
	switch {
	case why != "" || err != nil || n < 0:
		return 0
	case n == 0:
		return etcdflags.DefaultQuota
	}
	return n
}

func newSetting(flag, name, written string) Setting {
	set := Setting{Flag: flag, Name: name, Value: spelling.Normalize(flag, written)}
	if set.Value != written {
		set.written = written
	}
	return set
}

// VariableOf returns the variable that sets a flag.
func VariableOf(flag string) string { return spelling.VariableOf(flag) }

// ForcesNewCluster returns the setting by which this start would force a new cluster,
// which removes all other members; "" if none does. If this cannot be determined, why is
// the reason, else "".
func (s Start) ForcesNewCluster() (by, why string) {
	set, why := s.Setting("force-new-cluster")
	// A value that is neither true nor false keeps etcd from starting at all.
	on, err := strconv.ParseBool(set.Value)
	switch {
	case why != "":
		return "", why
	case set.Name != "" && set.Value != "" && (on || err != nil):
		return set.String(), ""
	}
	return "", s.whyMayForce
}

// Flags returns the names of all settings, sorted.
func (s Start) Flags() []string { return slices.Sorted(maps.Keys(s.settings)) }
