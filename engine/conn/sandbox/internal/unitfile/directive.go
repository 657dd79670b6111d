package unitfile

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// applySetting applies one assignment of a unit file to the service.
func (s *Service) applySetting(set unittext.Setting, sp Specifiers) error {
	if strings.HasPrefix(set.Section, "X-") || strings.HasPrefix(set.Name, "X-") {
		return nil // systemd ignores these: they are for other programs
	}
	switch set.Section {
	case "Unit":
		return s.applyUnit(set.Name, set.Value, sp)
	case "Service":
		return s.applyService(set.Name, set.Value, sp)
	case "Install":
		return s.applyInstall(set.Name, set.Value, sp)
	}
	return fmt.Errorf("section [%s] is not supported", set.Section)
}

var errUnsupported = errors.New("this directive is not supported in a sandbox")

func (s *Service) applyUnit(name, value string, sp Specifiers) (err error) {
	switch name {
	case "Description":
		s.Description, err = sp.expand(value)
		return err
	case "Documentation":
		return nil // it has no effect on what runs
	case "RequiresMountsFor":
		return nil // a host of a sandbox has no mounts to wait for
	case "After", "Before", "Wants", "Requires", "BindsTo", "PartOf":
		return targetsOnly(value, sp)
	case "Conflicts":
		return appendWords(&s.Conflicts, value, sp, func(unit string) error { return nil })
	case "ConditionPathExists":
		return s.addCondition(value, sp)
	case "StartLimitIntervalSec", "StartLimitInterval":
		s.StartLimitInterval, err = parseSpan(value)
		return err
	case "StartLimitBurst":
		s.StartLimitBurst, err = strconv.Atoi(value)
		return err
	}
	return errUnsupported
}

// targetsOnly refuses dependencies on anything but targets. A host of a sandbox has
// reached all targets once it is on, but it does not start services in an order.
func targetsOnly(value string, sp Specifiers) error {
	var names []string
	return appendWords(&names, value, sp, func(unit string) error {
		if !strings.HasSuffix(unit, ".target") {
			return fmt.Errorf("%q is not a target; a sandbox has no dependencies between services", unit)
		}
		return nil
	})
}

// appendWords appends the words of value to the list to. An empty value clears the list.
func appendWords(to *[]string, value string, sp Specifiers, check func(string) error) error {
	if value == "" {
		*to = nil
		return nil
	}
	split, err := splitWords(value)
	if err != nil {
		return err
	}
	for _, w := range split {
		text, err := sp.expand(w.text)
		if err != nil {
			return err
		}
		if err := check(text); err != nil {
			return err
		}
		*to = append(*to, text)
	}
	return nil
}

func (s *Service) addCondition(value string, sp Specifiers) error {
	if value == "" {
		s.Conditions = nil
		return nil
	}
	if strings.HasPrefix(value, "|") {
		return errors.New(`the prefix "|" is not supported`)
	}
	plain, negate := strings.CutPrefix(value, "!")
	expanded, err := sp.expand(plain)
	if err != nil {
		return err
	}
	p, err := parseAbsolute(expanded)
	s.Conditions = append(s.Conditions, Condition{Path: p, Negate: negate})
	return err
}

func (s *Service) applyInstall(name, value string, sp Specifiers) error {
	if name == "WantedBy" || name == "RequiredBy" {
		return appendWords(&s.WantedBy, value, sp, func(string) error { return nil })
	}
	return errUnsupported
}

func (s *Service) applyService(name, value string, sp Specifiers) (err error) {
	switch name {
	case "Type":
		s.Type, err = parseChoice(value, "simple", "exec", "notify", "oneshot")
	case "NotifyAccess":
		s.NotifyAccess, err = parseChoice(value, "none", "main", "exec", "all")
	case "RemainAfterExit":
		s.RemainAfterExit, err = parseBool(value)
	case "Environment":
		return s.addEnvironment(value, sp)
	case "EnvironmentFile":
		return s.addEnvironmentFile(value, sp)
	case "User", "Group", "WorkingDirectory":
		return s.applyIdentity(name, value, sp)
	case "RuntimeDirectory":
		return appendWords(&s.RuntimeDirectory, value, sp, checkRelative)
	case "StateDirectory", "CacheDirectory", "LogsDirectory", "ConfigurationDirectory":
		return s.addDirectories(name, value, sp)
	case "Restart":
		s.Restart, err = parseChoice(value, "no", "on-success", "on-failure", "on-abnormal", "on-abort", "always")
	case "RestartSec":
		s.RestartDelay, err = parseSpan(value)
	case "TimeoutStartSec":
		s.TimeoutStart, err = parseTimeout(value)
	case "TimeoutStopSec":
		s.TimeoutStop, err = parseTimeout(value)
	case "TimeoutSec":
		s.TimeoutStart, err = parseTimeout(value)
		s.TimeoutStop = s.TimeoutStart
	case "KillMode":
		s.KillMode, err = parseChoice(value, "control-group", "mixed", "process")
	case "KillSignal":
		s.KillSignal, err = parseSignal(value)
	case "LimitNOFILE":
		s.LimitNOFILE, err = parseLimit(value)
	case "UMask":
		mask, perr := strconv.ParseUint(value, 8, 32)
		if perr != nil || mask > 0o777 {
			return fmt.Errorf("%q is not a file mode mask", value)
		}
		s.UMask = uint32(mask)
	case "OOMScoreAdjust", "Nice", "IOSchedulingClass", "IOSchedulingPriority", "CPUSchedulingPolicy", "CPUSchedulingPriority":
		return nil // changing priorities requires privileges, and does not change what runs
	case "StartLimitInterval", "StartLimitBurst": // where systemd had them before version 230
		return s.applyUnit(name, value, sp)
	default:
		return s.applyExec(name, value, sp)
	}
	return err
}

func (s *Service) applyIdentity(name, value string, sp Specifiers) error {
	expanded, err := sp.expand(value)
	if err != nil {
		return err
	}
	switch name {
	case "User":
		s.User = expanded
	case "Group":
		s.Group = expanded
	default:
		if expanded == "" {
			s.WorkingDirectory = ""
			return nil
		}
		if strings.HasPrefix(expanded, "-") || expanded == "~" {
			return fmt.Errorf("%q is not supported", value)
		}
		s.WorkingDirectory, err = parseAbsolute(expanded)
	}
	return err
}

// addDirectories adds directories that exist once the unit has started, and stay.
func (s *Service) addDirectories(name, value string, sp Specifiers) error {
	above := map[string]string{"StateDirectory": "/var/lib", "CacheDirectory": "/var/cache", "LogsDirectory": "/var/log", "ConfigurationDirectory": "/etc"}[name]
	var all []string
	if err := appendWords(&all, value, sp, checkRelative); err != nil {
		return err
	}
	for _, dir := range all {
		s.Directories = append(s.Directories, path.Join(above, dir))
	}
	return nil
}

func checkRelative(dir string) error {
	for part := range strings.SplitSeq(dir, "/") {
		if part == "" || part == "." || part == ".." {
			return fmt.Errorf("%q is not a relative path without \"..\"", dir)
		}
	}
	return nil
}

func (s *Service) applyExec(name, value string, sp Specifiers) error {
	to := map[string]*[]Command{
		"ExecStartPre": &s.ExecStartPre, "ExecStart": &s.ExecStart, "ExecStartPost": &s.ExecStartPost,
		"ExecReload": &s.ExecReload, "ExecStop": &s.ExecStop, "ExecStopPost": &s.ExecStopPost,
	}[name]
	if to == nil {
		return errUnsupported
	}
	if value == "" {
		*to = nil
		return nil
	}
	split, err := splitWords(value)
	if err != nil {
		return err
	}
	for begin := 0; begin < len(split); {
		end := begin
		for end < len(split) && split[end].written != ";" {
			end++
		}
		if end > begin {
			c, err := parseCommand(split[begin:end], sp)
			if err != nil {
				return err
			}
			*to = append(*to, c)
		}
		begin = end + 1
	}
	return nil
}

// parseCommand parses one command line with its prefixes and specifiers.
func parseCommand(split []word, sp Specifiers) (Command, error) {
	var c Command
	first := strings.TrimLeft(split[0].text, "-:@+!|")
	prefixes := strings.TrimSuffix(split[0].text, first)
	for _, prefix := range prefixes {
		switch {
		case prefix == '|':
			return c, errors.New(`the prefix "|" is not supported`)
		case (prefix == '+' || prefix == '!') && !sp.Foreign:
			return c, fmt.Errorf("the prefix %q changes privileges, which is not possible in a sandbox", string(prefix))
		}
	}
	c.IgnoreFailure, c.Literal = strings.Contains(prefixes, "-"), strings.Contains(prefixes, ":")
	argv := make([]string, 0, len(split))
	for i, w := range split {
		text := w.text
		if i == 0 {
			text = first
		}
		expanded, err := sp.expand(text)
		if err != nil {
			return c, err
		}
		argv = append(argv, expanded)
	}
	c.Path, c.Argv = argv[0], argv
	if strings.Contains(prefixes, "@") {
		if c.Argv = argv[1:]; len(c.Argv) == 0 {
			return c, errors.New(`the prefix "@" needs a second word`)
		}
	}
	if c.Path == "" || strings.HasSuffix(c.Path, "/") {
		return c, errors.New("the command has no program")
	}
	if strings.Contains(c.Path, "/") {
		p, err := parseAbsolute(c.Path)
		c.Path = p
		return c, err
	}
	return c, nil
}

var variable = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

func (s *Service) addEnvironment(value string, sp Specifiers) error {
	return appendWords(&s.Environment, value, sp, func(assignment string) error {
		name, text, ok := strings.Cut(assignment, "=")
		if !ok || !variable.MatchString(name) {
			return fmt.Errorf("%q is not an assignment NAME=value; systemd would ignore it", assignment)
		}
		if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' }) {
			return fmt.Errorf("the value of %s contains a control character", name)
		}
		return nil
	})
}

func (s *Service) addEnvironmentFile(value string, sp Specifiers) error {
	if value == "" {
		s.EnvironmentFiles = nil
		return nil
	}
	expanded, err := sp.expand(value)
	if err != nil {
		return err
	}
	plain, optional := strings.CutPrefix(expanded, "-")
	if strings.ContainsAny(path.Dir(plain), "*?[") {
		return errors.New("patterns are supported in the name of a file only")
	}
	p, err := parseAbsolute(plain)
	s.EnvironmentFiles = append(s.EnvironmentFiles, EnvironmentFile{Path: p, Optional: optional})
	return err
}
