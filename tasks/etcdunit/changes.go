package etcdunit

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// Changes is how the next start of a unit differs from the etcd that runs.
type Changes struct {
	// Settings are the flags that get another value, or are added or removed, sorted.
	Settings []string `json:"settings,omitempty"`
	// Files were written after etcd started. They take the place of Settings where those of the
	// process cannot be seen: see Running.
	Files []string `json:"files,omitempty"`
	// Program says that the file of the running program was replaced or removed.
	Program bool `json:"program,omitempty"`
}

// processScript prints for the process $1 the host's time, its uptime, the ticks of a second,
// the root of a sandbox's host, the program and the state, one a line.
const processScript = `date +%s.%N; cat /proc/uptime; getconf CLK_TCK || echo 100; echo "$SANDBOX_ROOT"
echo "$(readlink "/proc/$1/exe")"; cat "/proc/$1/stat"`

// Changes compares s with the process that the unit runs. What cannot be seen is no change.
func (s Start) Changes(ctx context.Context, r conn.Reader, pid int) (c Changes, err error) {
	if pid == 0 {
		return c, nil
	}
	script := processScript
	if s.showsSettings() { // in the same round trip
		script += " || exit\n" + runningScript + " || :"
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", script, "sh", strconv.Itoa(pid)}, Brief: true})
	lines := strings.SplitN(string(result.Stdout), "\n", 7)
	if err != nil || result.ExitCode != 0 || len(lines) < 7 {
		return c, err
	}
	c.Program = s.pod == nil && strings.HasSuffix(lines[4], " (deleted)")
	if running, known := s.parseRunning(lines[6]); known && !result.Truncated {
		c.Settings = s.differFrom(running, lines[3])
	} else if began, ok := startTime(lines[0], lines[1], lines[2], lines[5]); ok {
		c.Files = s.writtenAfter(ctx, r, began)
	}
	return c, nil
}

// differFrom returns the flags whose values are not those that run. A sandbox has put root
// before the paths of its process, also within a value such as that of auth-token.
func (s Start) differFrom(running map[string]string, root string) (flags []string) {
	all := slices.Concat(slices.Collect(maps.Keys(running)), s.Flags())
	slices.Sort(all)
	for _, flag := range slices.Compact(all) {
		if !etcdflags.IsKnown(flag) && !strings.HasPrefix(s.settings[flag].Name, "-") {
			continue // etcd ignores a variable that it does not know, but refuses such a flag
		}
		if strings.HasPrefix(flag, "initial-cluster") || strings.HasPrefix(flag, "discovery") {
			continue // a member with data does not read it
		}
		if set, why := s.Setting(flag); why == "" && strings.ReplaceAll(set.Value, root, "") != strings.ReplaceAll(running[flag], root, "") {
			flags = append(flags, flag)
		}
	}
	return flags
}

// Flags returns the names of all settings, sorted.
func (s Start) Flags() []string { return slices.Sorted(maps.Keys(s.settings)) }

// startTime returns when a process began, by the clock of its host, from the lines of
// processScript. It is exact to some hundredths of a second.
func startTime(now, uptime, ticks, stat string) (began time.Time, ok bool) {
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	const start = 19 // field 22 of proc_pid_stat(5), counted after the name
	if len(fields) <= start {
		return began, false
	}
	uptime, _, _ = strings.Cut(uptime, " ")
	var n [4]float64
	for i, text := range []string{now, uptime, fields[start], ticks} {
		var err error
		if n[i], err = strconv.ParseFloat(text, 64); err != nil {
			return began, false
		}
	}
	return time.UnixMilli(int64(1000 * (n[0] - n[1] + n[2]/n[3]))), true
}

// writtenAfter returns the files with settings that were written after a process began. One that
// is written within a second is taken for the work of the unit's own scripts.
func (s Start) writtenAfter(ctx context.Context, r conn.Reader, began time.Time) (files []string) {
	var all []*conn.Glance
	for _, text := range s.sources {
		if text.path != "" {
			all = append(all, &conn.Glance{What: conn.Stat, Path: text.path})
		}
	}
	conn.LookAt(ctx, r, all...)
	for _, g := range all {
		if g.Err == nil && g.Info.MTime.After(began.Add(time.Second)) {
			files = append(files, g.Path)
		}
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// archVariable lets etcd run on a processor that its release does not support. Without it, 3.4 on
// arm64 ends before it reads its flags, also --version.
const archVariable = "ETCD_UNSUPPORTED_ARCH"

// askingEnv returns the variables of the unit that etcd needs to say its version.
func (s Start) askingEnv() map[string]string {
	if s.Env[archVariable] == "" {
		return nil
	}
	return map[string]string{archVariable: s.Env[archVariable]}
}
