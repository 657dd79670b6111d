package etcdunit

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/script"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// InContainer reports whether etcd runs in a container.
func (s Start) InContainer() bool {
	if s.process != nil {
		return s.process.Contained
	}
	return s.container != nil || cmdline.ContainerCommand(s.chain.LastStep().Argv) != nil
}

// knownContainer returns what is known of etcd's container, which may be less than all; nil if nothing is.
func (s Start) knownContainer() *container.Spec {
	if s.container != nil {
		return s.container
	}
	return s.run.Spec
}

// HostPath returns where the host has a file that etcd is given; "" if only its container or its
// root directory has it.
func (s *Start) HostPath(file string) string {
	switch {
	case s.InContainer():
		return s.onVolume(file)
	case s.unit.Last("RootDirectory").Value != "" || s.unit.Last("RootImage").Value != "":
		return ""
	}
	return s.outsideUnit(s.absolutePath(file))
}

// onVolume returns the host's path for a path in a container; "" if it is on no volume.
func (s *Start) onVolume(dir string) string {
	if s.process != nil && dir != "" {
		return s.process.HostPath(dir)
	}
	if spec := s.knownContainer(); spec != nil {
		return spec.HostPath(dir)
	}
	return cmdline.OnVolume(s.chain.LastStep().Argv, dir)
}

// startInContainer returns the Start of a container that a supervisor's files declare in whole. Its settings are not read yet.
func startInContainer(r conn.Reader, spec container.Spec, sources []source.File) Start {
	argv := spec.Argv()
	return Start{
		Argv: argv, Env: spec.Env, Args: cmdline.EtcdArgs(argv, nil), container: &spec,
		host: r, chain: script.Direct(cmdline.Process{Argv: argv, Env: spec.Env}), sources: sources,
	}
}

// findUnmounted returns the data and the files that the container of s needs from the host, and has no mount for.
// file is where its mounts are written.
func (s Start) findUnmounted(file string) (obstacles []string) {
	if dir, _ := s.DataDir(); dir.Value == "" {
		obstacles = append(obstacles, "the data directory is not on a host volume, so each start would begin without data ("+file+")")
	}
	for _, flag := range s.Flags() {
		set, _ := s.Setting(flag)
		if strings.HasSuffix(flag, "-file") && set.Value != "" && flag != "config-file" && s.HostPath(set.Value) == "" {
			obstacles = append(obstacles, fmt.Sprintf("etcd's container cannot see %s, which is not on any of its volumes (%s)", set.Value, set.Name))
		}
	}
	return obstacles
}

// declaration is the files from which a supervisor other than systemd creates etcd's container.
type declaration interface {
	// read returns the Start that the files on r declare. r may have edits.
	read(ctx context.Context, r conn.Reader) (Start, error)
	// isManifest reports whether the file declares the container, and does not only have variables.
	isManifest(path string) bool
	// isStaged reports whether the files have settings that a boot would not use.
	isStaged() bool
	// findObstacles is Start.FindObstacles.
	findObstacles(s Start) []string
}
