package etcdunit

import (
	"context"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// runningScript prints the command line and the variables of a process. The output is empty
// if they cannot be read.
const runningScript = `cat "/proc/$1/cmdline" 2>/dev/null && echo && cat "/proc/$1/environ" 2>/dev/null`

// Running returns the settings that the process of a unit was started with, by their flags.
// known is false if they cannot be seen: the process is that of a wrapper or of a program for containers, or
// etcd has read them from a configuration file.
func (s Start) Running(ctx context.Context, r conn.Reader, pid int) (settings map[string]string, known bool, err error) {
	if pid == 0 || !s.showsSettings() {
		return nil, false, nil
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", runningScript, "sh", strconv.Itoa(pid)}})
	if err != nil || result.Truncated {
		return nil, false, err
	}
	settings, known = s.parseRunning(string(result.Stdout))
	return settings, known, nil
}

// showsSettings reports whether the process of the unit may show the settings that etcd runs with.
func (s Start) showsSettings() bool {
	return (!s.InContainer() || s.pod != nil) && s.settings["config-file"].Value == ""
}

// parseRunning returns the settings in the output of runningScript.
func (s Start) parseRunning(printed string) (settings map[string]string, known bool) {
	command, variables, found := strings.Cut(printed, "\x00\n")
	argv := strings.Split(command, "\x00")
	if !found || path.Base(argv[0]) != "etcd" {
		return nil, false
	}
	env := map[string]string{}
	for _, v := range strings.Split(variables, "\x00") {
		name, value, _ := strings.Cut(v, "=")
		env[name] = value
	}
	settings = map[string]string{}
	for flag, set := range settingsOf(env, argv[1:]) {
		if (flag == "data-dir" || flag == "wal-dir") && s.pod != nil {
			set.Value = s.onVolume(set.Value)
		}
		settings[flag] = set.Value
	}
	return settings, settings["config-file"] == ""
}
