// Package unitfile reads service units and their drop-ins like systemd: which files have
// an effect, how they are merged, and what quoting, escapes and specifiers mean. It
// refuses what it does not support with an error that names the file, the line and the
// directive; it never guesses. It must not know how a service is run.
//
// Begin with Find, which returns the files of a unit, and Merge, which returns the
// Service that they describe.
package unitfile

import (
	"cmp"
	"fmt"
	"strings"
	"syscall"
	"time"
)

// Infinity is the time span "infinity".
const Infinity = time.Duration(1<<63 - 1)

// Service is a service unit, all its files merged.
type Service struct {
	Name        string
	Description string
	Fragment    string   // path of the unit file
	DropIns     []string // paths, in the order of their effect
	Conflicts   []string // services that stop when this one starts
	Conditions  []Condition
	WantedBy    []string // of [Install]; empty means the unit is static

	StartLimitInterval time.Duration
	StartLimitBurst    int

	Type             string // simple, exec, notify or oneshot
	NotifyAccess     string // none, main, exec or all
	RemainAfterExit  bool
	ExecStartPre     []Command
	ExecStart        []Command
	ExecStartPost    []Command
	ExecReload       []Command
	ExecStop         []Command
	ExecStopPost     []Command
	Environment      []string // NAME=value, a later one wins
	EnvironmentFiles []EnvironmentFile
	User, Group      string
	WorkingDirectory string // empty means "/"
	RuntimeDirectory []string
	Directories      []string // absolute, of StateDirectory= and its like
	Restart          string   // no, on-success, on-failure, on-abnormal, on-abort or always
	RestartDelay     time.Duration
	TimeoutStart     time.Duration // Infinity for none
	TimeoutStop      time.Duration
	KillMode         string // control-group, mixed or process
	KillSignal       syscall.Signal
	LimitNOFILE      uint64 // zero means unset
	UMask            uint32
}

// Command is one command line of a unit.
type Command struct {
	Path          string   // what is executed: absolute, or a bare name to look up
	Argv          []string // what it sees, quotes, escapes and specifiers undone, variables not expanded
	IgnoreFailure bool     // prefix "-"
	Literal       bool     // prefix ":": variables are not expanded
}

// EnvironmentFile is one file of variables.
type EnvironmentFile struct {
	Path     string // its last part may be a pattern
	Optional bool   // prefix "-": it may be missing
}

// Condition is one ConditionPathExists=.
type Condition struct {
	Path   string
	Negate bool
}

// File is one file of a unit.
type File struct {
	Path    string
	Content string
}

// Error says which directive of which file is wrong or not supported. In systemd the
// LoadState of a unit with a wrong directive is "bad-setting".
type Error struct {
	Path      string
	Line      int // from 1; zero if the file as a whole is meant
	Directive string
	Err       error
}

func (e *Error) Error() string {
	at := e.Path
	if e.Line > 0 {
		at = fmt.Sprintf("%s:%d", at, e.Line)
	}
	if e.Directive != "" {
		at += ": " + e.Directive + "="
	}
	return at + ": " + e.Err.Error()
}

func (e *Error) Unwrap() error { return e.Err }

// Merge returns the service called name as its files describe it. files has the unit file
// first, then the drop-ins in the order of their effect. An error is an *Error.
func Merge(name string, files []File, sp Specifiers) (*Service, error) {
	s := &Service{
		Name: name,
		Type: "", Restart: "no", KillMode: "control-group", KillSignal: syscall.SIGTERM,
		RestartDelay: 100 * time.Millisecond, TimeoutStart: 90 * time.Second, TimeoutStop: 90 * time.Second,
		StartLimitInterval: 10 * time.Second, StartLimitBurst: 5, UMask: 0o022,
	}
	timeoutStartSet := false
	for i, f := range files {
		if i == 0 {
			s.Fragment = f.Path
		} else {
			s.DropIns = append(s.DropIns, f.Path)
		}
		settings, err := readSettings(f)
		if err != nil {
			return nil, err
		}
		for _, set := range settings {
			if err := s.applySetting(set, sp); err != nil && sp.Foreign {
				continue
			} else if err != nil {
				return nil, &Error{Path: f.Path, Line: set.Line, Directive: set.Name, Err: err}
			}
			timeoutStartSet = timeoutStartSet || strings.HasPrefix(set.Name, "Timeout") && set.Name != "TimeoutStopSec"
		}
	}
	if s.Type == "oneshot" && !timeoutStartSet {
		s.TimeoutStart = Infinity
	}
	if err := s.checkAndFillDefaults(); err != nil {
		path := name
		if len(files) > 0 {
			path = files[len(files)-1].Path
		}
		return nil, &Error{Path: path, Err: err}
	}
	return s, nil
}

// checkAndFillDefaults checks the directives against each other, and sets defaults that
// depend on other directives.
func (s *Service) checkAndFillDefaults() error {
	s.Type = cmp.Or(s.Type, "simple")
	s.NotifyAccess = cmp.Or(s.NotifyAccess, "none")
	if s.Type == "notify" && s.NotifyAccess == "none" {
		s.NotifyAccess = "main"
	}
	switch {
	case len(s.ExecStart) == 0 && s.Type == "oneshot" && len(s.ExecStop) > 0:
		if !s.RemainAfterExit {
			return fmt.Errorf("service has no ExecStart= and no RemainAfterExit=yes")
		}
	case len(s.ExecStart) == 0:
		return fmt.Errorf("service has no ExecStart=")
	case len(s.ExecStart) > 1 && s.Type != "oneshot":
		return fmt.Errorf("service has more than one ExecStart= setting, which is only allowed for Type=oneshot")
	case s.Type == "oneshot" && (s.Restart == "always" || s.Restart == "on-success"):
		return fmt.Errorf("service has Restart=%s, which isn't allowed for Type=oneshot", s.Restart)
	}
	return nil
}

// ExecStartArgv returns the argv of each ExecStart=.
func (s *Service) ExecStartArgv() [][]string {
	argvs := make([][]string, len(s.ExecStart))
	for i, c := range s.ExecStart {
		argvs[i] = c.Argv
	}
	return argvs
}

// EffectiveEnvironment returns Environment with only the last assignment of each name.
func (s *Service) EffectiveEnvironment() []string { return lastWins(s.Environment) }

// lastWins keeps the last assignment of each name, at the position of the first.
func lastWins(assignments []string) []string {
	at := map[string]int{}
	var out []string
	for _, a := range assignments {
		name, _, _ := strings.Cut(a, "=")
		if i, ok := at[name]; ok {
			out[i] = a
			continue
		}
		at[name] = len(out)
		out = append(out, a)
	}
	return out
}
