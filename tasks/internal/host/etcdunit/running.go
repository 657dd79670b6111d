package etcdunit

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/script"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// ReadProcess returns what a running etcd was started with. The place of each setting is the process, or a
// line of its configuration file as that is now. Only for such a file is the host asked.
func ReadProcess(ctx context.Context, r conn.Reader, p proc.Process) (Start, error) {
	argv := append([]string{cmp.Or(p.Program.Path, p.Argv[0])}, p.Argv[1:]...)
	s := Start{Argv: argv, Env: p.Env, Args: argv[1:], process: &p, host: r, chain: script.Direct(cmdline.Process{Argv: argv, Env: p.Env})}
	return s, s.readSettings(ctx)
}

// FindProcess returns the etcd that the unit u, whose start s is, has started; nil if there is none.
func (s Start) FindProcess(all []proc.Process, u conn.Unit) *proc.Process {
	i := slices.IndexFunc(all, func(p proc.Process) bool { return p.BelongsTo(u) })
	if i < 0 && s.InContainer() && u.MainPID != 0 { // a daemon starts it in the place of the unit
		dir, _ := s.DataDir()
		i = slices.IndexFunc(all, func(p proc.Process) bool {
			return p.Contained && (p.DataDir() == dir.Value || len(all) == 1)
		})
	}
	if i < 0 {
		return nil
	}
	return &all[i]
}

// Running returns the settings that the etcd of a unit was started with, by their flags. pid is the unit's main
// process. known is false if they cannot be seen, as when etcd has read them from a configuration file.
func (s Start) Running(ctx context.Context, r conn.Reader, pid int) (settings map[string]string, known bool, err error) {
	p, err := s.readProcess(ctx, r, pid)
	if p == nil {
		return nil, false, err
	}
	settings, known = s.listRunning(*p)
	return settings, known, nil
}

// readProcess is FindProcess for the main process of a unit.
func (s Start) readProcess(ctx context.Context, r conn.Reader, pid int) (*proc.Process, error) {
	if pid == 0 {
		return nil, nil
	}
	all, err := proc.List(ctx, r)
	return s.FindProcess(all.Processes, conn.Unit{MainPID: pid}), err
}

// listRunning returns the settings of a process in the terms of s. known is false if they cannot be compared: a
// script or an image may give a container more than s shows.
func (s Start) listRunning(p proc.Process) (settings map[string]string, known bool) {
	hidesSettings := s.InContainer() && s.container == nil
	if p.Env == nil || hidesSettings || s.settings["config-file"].Value != "" {
		return nil, false
	}
	settings = map[string]string{}
	for flag, set := range settingsOf(p.Env, p.Argv[1:]) {
		if (flag == "data-dir" || flag == "wal-dir") && s.container != nil {
			set.Value = s.onVolume(set.Value)
		}
		settings[flag] = set.Value
	}
	return settings, settings["config-file"] == ""
}
