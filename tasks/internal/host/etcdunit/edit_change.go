package etcdunit

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/textedit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// places returns where a setting may be set, in files that may be edited: first as a
// variable, since a flag may only refer to it, and in the file that was read last.
func (c *Configuration) places(ctx context.Context, flag string) []textedit.Place {
	var variables, others []textedit.Place
	files := c.editableFiles(ctx)
	for _, file := range files {
		for _, p := range textedit.Find(file, c.text(ctx, file), flag, file == c.configFile()) {
			name := p.Reference()
			if name != "" && name != VariableOf(flag) {
				for _, file := range files {
					variables = append(variables, textedit.FindVariables(file, c.text(ctx, file), name)...)
				}
			}
			if p.IsVariable() {
				variables = append(variables, p)
			} else {
				others = append(others, p)
			}
		}
	}
	return append(variables, others...)
}

// editableFiles returns the files in which settings may be changed, the one that was read last
// first.
func (c *Configuration) editableFiles(ctx context.Context) (files []string) {
	config := c.configFile()
	for _, p := range slices.Backward(c.now.files) {
		if !c.isPackaged(ctx, p) && (config == "" || p == config) {
			files = append(files, p)
		}
	}
	return files
}

// configFile returns the configuration file, with which etcd ignores all other settings;
// "" if there is none.
func (c *Configuration) configFile() string {
	if c.now.values["config-file"] == "" || len(c.now.sources) == 0 {
		return ""
	}
	return c.now.sources[len(c.now.sources)-1].Path
}

// text returns a file after the edits.
func (c *Configuration) text(ctx context.Context, file string) string {
	if text, edited := c.edits[file]; edited {
		return text
	}
	content, _ := c.host.ReadFile(ctx, file) // it has been read before, so this comes from the cache
	return string(content)
}

// wholeLines is text with an end of its last line, so that more can follow.
func (c *Configuration) wholeLines(ctx context.Context, file string) string {
	text := c.text(ctx, file)
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text
}

// isPackaged reports whether an edit of the file would not last: a package or the next
// boot replaces it, or it is a link.
func (c *Configuration) isPackaged(ctx context.Context, file string) bool {
	if strings.HasPrefix(file, "/usr/local/") {
		return false
	}
	system := []string{"/usr/", "/lib/", "/bin/", "/sbin/", "/run/", "/proc/", "/sys/"}
	if slices.ContainsFunc(system, func(dir string) bool { return strings.HasPrefix(file, dir) }) {
		return true
	}
	if _, edited := c.edits[file]; edited {
		return false
	}
	info, err := c.host.Stat(ctx, file)
	return err == nil && !info.Mode.IsRegular()
}

// whyFixed says where the settings are kept if they are not in an ordinary unit, for an edit that was not possible; else "".
func (c *Configuration) whyFixed(ctx context.Context) string {
	unit := c.now.unit
	switch {
	case c.now.run.Stored != "":
		return c.now.whyStored(c.unit)
	case !unit.IsGenerated:
		return ""
	case unit.SourcePath == "":
		return "a generator of systemd writes " + c.unit + " from a source that it does not name"
	case c.isPackaged(ctx, unit.SourcePath):
		return c.unit + " is generated from " + unit.SourcePath + ", which is a symbolic link or belongs to a package"
	case c.quadlet != nil:
		return c.unit + " is generated from " + unit.SourcePath + ", and no edit of that file changes this alone"
	}
	return c.unit + " is generated from " + unit.SourcePath + ", which etcdplay cannot edit"
}

// change gives a setting another value where it is.
func (c *Configuration) change(ctx context.Context, flag, value string) (bool, error) {
	for _, p := range c.places(ctx, flag) {
		for _, text := range p.Write(value) {
			done, moved, err := c.try(ctx, p.Path, text, flag, value)
			if err != nil || done {
				return done, err
			}
			if !moved {
				break // something else sets it
			}
		}
	}
	return false, nil
}

// removeOnce removes a setting from one place. Another one may then take effect.
func (c *Configuration) removeOnce(ctx context.Context, flag string) (bool, error) {
	for _, p := range c.places(ctx, flag) {
		text := p.Remove()
		r, err := c.read(ctx, map[string]string{p.Path: text})
		if err != nil {
			return false, err
		}
		if have, ok := r.values[flag]; (!ok || have != c.now.values[flag]) && c.onlyChanges(r, flag) {
			c.keep(p.Path, text, r)
			return true, nil
		}
	}
	return false, nil
}

// siblings are settings beside which a new one is at home, the best first.
var siblings = []string{
	"initial-cluster-state", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls", "listen-peer-urls",
	"advertise-client-urls", "listen-client-urls", "name", "data-dir",
}

// add adds a setting beside a similar one, in the same form.
func (c *Configuration) add(ctx context.Context, flag, value string) (bool, error) {
	order := siblings
	if strings.Contains(flag, "cert") || strings.HasSuffix(flag, "-file") {
		order = slices.Concat([]string{"trusted-ca-file", "key-file", "cert-file", "peer-trusted-ca-file", "peer-key-file", "peer-cert-file"}, siblings)
	}
	for _, beside := range lists.AppendNew(nil, slices.Concat(order, c.Flags())...) {
		if _, ok := c.now.values[beside]; !ok || beside == "config-file" {
			continue
		}
		if done, err := c.addBeside(ctx, beside, flag, value); err != nil || done {
			return done, err
		}
	}
	return c.addSection(ctx, flag, value)
}

// addBeside adds a setting where another one is set, in the same form.
func (c *Configuration) addBeside(ctx context.Context, beside, flag, value string) (bool, error) {
	for _, p := range c.places(ctx, beside) {
		if sets, err := c.isEffective(ctx, p, beside); err != nil {
			return false, err
		} else if !sets {
			continue
		}
		for _, text := range p.Insert(flag, value) {
			if done, _, err := c.try(ctx, p.Path, text, flag, value); err != nil || done {
				return done, err
			}
		}
	}
	return false, nil
}

// isEffective reports whether the place determines the value of the setting.
func (c *Configuration) isEffective(ctx context.Context, p textedit.Place, flag string) (bool, error) {
	const probe = "probe"
	r, err := c.read(ctx, map[string]string{p.Path: p.Write(probe)[0]})
	return err == nil && r.values[flag] == probe, err
}

// appendVariable adds the setting's variable to an environment file that has no settings of
// etcd yet, such as the one that a package installs.
func (c *Configuration) appendVariable(ctx context.Context, flag, value string) (bool, error) {
	for _, file := range slices.Backward(c.now.files) {
		if c.kindOf(file) != EnvironmentFile || c.isPackaged(ctx, file) {
			continue
		}
		for _, text := range textedit.AppendVariable(c.wholeLines(ctx, file), flag, value) {
			if done, _, err := c.try(ctx, file, text, flag, value); err != nil || done {
				return done, err
			}
		}
	}
	return false, nil
}

// overrideVariable sets the setting's variable in the drop-in, which takes precedence over
// the unit file. An empty value removes the setting, since etcd ignores empty variables.
func (c *Configuration) overrideVariable(ctx context.Context, flag, value string) (bool, error) {
	if c.configFile() != "" || c.UnitFile() == "" {
		return false, nil
	}
	return c.inDropin(ctx, textedit.EnvironmentLine(flag, value), []string{flag}, func() (bool, error) {
		have, set := c.now.values[flag]
		return set == (value != "") && have == value, nil
	})
}

// overrideCommand copies the command of a packaged unit file to the drop-in, and changes
// it there.
func (c *Configuration) overrideCommand(ctx context.Context, flag, value string) (bool, error) {
	command := c.packagedCommand(ctx)
	if command == "" {
		return false, nil
	}
	return c.inDropin(ctx, command, []string{flag}, func() (bool, error) {
		if value == "" {
			return c.removeOnce(ctx, flag)
		}
		if _, ok := c.now.values[flag]; ok {
			return c.change(ctx, flag, value)
		}
		return c.add(ctx, flag, value)
	})
}

// packagedCommand returns the lines of a drop-in that have the same effect as the command of a
// packaged unit file; "" if the command can be changed where it is.
func (c *Configuration) packagedCommand(ctx context.Context) (command string) {
	for _, file := range c.units {
		text := c.text(ctx, file)
		settings, _ := unittext.Parse(text) // systemd skips lines that cannot be parsed
		for _, s := range settings {
			if s.Section == "Service" && s.Name == "ExecStart" && s.Value != "" {
				command = ""
				if c.isPackaged(ctx, file) {
					command = "ExecStart=\n" + textedit.LinesOf(text, s.Line)
				}
			}
		}
	}
	return command
}

// inDropin adds lines to section [Service] of the drop-in, and keeps them if then succeeds
// and no settings but these have changed. A generated unit gets no such lines, because the owner's later edits of
// its source would then have no effect.
func (c *Configuration) inDropin(ctx context.Context, lines string, flags []string, then func() (bool, error)) (bool, error) {
	if unitfiles.IsGenerated(c.UnitFile()) {
		return false, nil
	}
	before := *c
	text := c.wholeLines(ctx, c.dropin)
	settings, _ := unittext.Parse(text) // systemd skips lines that cannot be parsed
	if len(settings) == 0 || settings[len(settings)-1].Section != "Service" {
		text += "[Service]\n"
	}
	err := c.Put(ctx, c.dropin, text+lines, Dropin)
	done := false
	if err == nil && before.onlyChanges(c.now, flags...) {
		done, err = then()
	}
	if !done {
		*c = before
	}
	return done, err
}

// addSection adds a setting to a configuration file that does not have its section yet.
func (c *Configuration) addSection(ctx context.Context, flag, value string) (bool, error) {
	section, _ := spelling.KeyOf(flag)
	file := c.configFile()
	if file == "" || section == "" || c.isPackaged(ctx, file) {
		return false, nil
	}
	text := c.wholeLines(ctx, file)
	done, _, err := c.try(ctx, file, text+textedit.NewSection(flag, value), flag, value)
	return done, err
}

// Replace puts other settings in the place of one, in the same file, line and form if etcd then
// reads them. A successor that is set already gets its value where it is.
func (c *Configuration) Replace(ctx context.Context, flag string, successors map[string]string) error {
	beside := ""
	for _, next := range slices.Sorted(maps.Keys(successors)) {
		value := successors[next]
		done, err := false, error(nil)
		if _, set := c.now.values[next]; !set && beside == "" {
			done, err = c.rename(ctx, flag, next, value)
		} else if !set {
			done, err = c.addBeside(ctx, beside, next, value)
		}
		if err == nil && !done {
			err = c.Set(ctx, next, value)
		}
		if err != nil {
			return err
		}
		if done {
			beside = next
		}
	}
	return c.Remove(ctx, flag)
}

// rename puts another setting in the place of one.
func (c *Configuration) rename(ctx context.Context, flag, next, value string) (bool, error) {
	before := c.now.values[flag]
	for _, file := range c.editableFiles(ctx) {
		for _, p := range textedit.Find(file, c.text(ctx, file), flag, file == c.configFile()) {
			for _, text := range p.Rename(next, value, value == before) {
				r, err := c.read(ctx, map[string]string{p.Path: text})
				if err != nil {
					return false, err
				}
				if have, ok := r.values[next]; ok && have == value && c.onlyChanges(r, flag, next) {
					c.keep(p.Path, text, r)
					return true, nil
				}
			}
		}
	}
	return false, nil
}
