package etcdunit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// readConfig reads a configuration file. A script may create it at each start from the
// file that the unit names: if it does not exist, the unit's file is read.
func (s *Start) readConfig(ctx context.Context, file Setting) (content []byte, read Setting, err error) {
	file.At = s.locate(file)
	for _, read := range []Setting{file, settingsOf(s.chain.Steps[0].Env, s.Argv[1:])["config-file"]} {
		if read.Value == "" || strings.Contains(read.Value, cmdline.Unknown) {
			continue
		}
		if s.process != nil && s.process.Contained {
			read.Value = cmp.Or(s.onVolume(read.Value), fmt.Sprintf("/proc/%d/root%s", s.process.PID, s.absolutePath(read.Value)))
		} else if s.knownContainer() != nil {
			read.Value = cmp.Or(s.onVolume(read.Value), read.Value)
		}
		if content, err = s.host.ReadFile(ctx, s.absolutePath(read.Value)); !errors.Is(err, fs.ErrNotExist) {
			read.At = s.locate(read)
			return content, read, err
		}
	}
	return nil, file, fs.ErrNotExist
}

// membershipFlags decide which member etcd is, and of which cluster.
var membershipFlags = []string{
	"data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-state", "initial-cluster-token", "listen-peer-urls", "name", "wal-dir",
}

// IgnoredFlags returns the flags of the command line that etcd ignores because it reads a
// configuration file, and without which it would be another member.
func (s Start) IgnoredFlags() (ignored []Setting) {
	given := settingsOf(nil, s.Args)
	if file, ok := s.settings["config-file"]; !ok || file.Value == "" {
		return nil
	}
	for _, flag := range membershipFlags {
		if set, ok := given[flag]; ok && (s.whyUnread != "" || s.settings[flag].Value != set.Value) {
			set.At = s.locate(set)
			ignored = append(ignored, set)
		}
	}
	return ignored
}

// absolutePath returns the absolute path of a file or directory that etcd is given.
func (s *Start) absolutePath(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	work := cmp.Or(s.chain.Dir, findWorkingDirectory(s.unit))
	if s.process != nil {
		work = cmp.Or(s.process.Dir, cmdline.Unknown)
	}
	return path.Join("/", work, name)
}

// findWorkingDirectory returns the directory in which systemd runs a unit's command.
func findWorkingDirectory(unit unitfiles.Unit) string {
	dir := strings.TrimPrefix(unit.Last("WorkingDirectory").Value, "-")
	if !path.IsAbs(dir) {
		return "/"
	}
	return dir
}

// parseConfig returns the settings in a configuration file by their flags. As for etcd, the
// case of keys does not matter, and a list has the same meaning as its items with commas.
func parseConfig(content []byte) (map[string]Setting, error) {
	var keys map[string]any
	asWritten := func(d *json.Decoder) *json.Decoder { // 8589934592 must not become 8.589934592e+09
		d.UseNumber()
		return d
	}
	if err := yaml.Unmarshal(content, &keys, asWritten); err != nil {
		return nil, err
	}
	settings := map[string]Setting{}
	add := func(flag, key string, value any) {
		settings[flag] = newSetting(flag, key, configValue(value))
	}
	for key, value := range keys {
		name := strings.ToLower(key)
		if name != "client-transport-security" && name != "peer-transport-security" {
			if section, _ := spelling.KeyOf(name); section == "" { // etcd ignores a key of TLS outside its section
				add(spelling.FlagOf("", name), key, value)
			}
			continue
		}
		section, _ := value.(map[string]any) // it may be empty
		for key, value := range section {
			add(spelling.FlagOf(name, strings.ToLower(key)), key, value)
		}
	}
	return settings, nil
}

// configValue returns a value as it would be written for a flag.
func configValue(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case []any:
		return strings.Join(lists.Map(value, configValue), ",")
	case map[string]any:
		text, err := json.Marshal(value)
		if err != nil {
			return fmt.Sprint(value)
		}
		return string(text)
	}
	return fmt.Sprint(value)
}
