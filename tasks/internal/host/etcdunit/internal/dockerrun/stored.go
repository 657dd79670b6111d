package dockerrun

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// readStored is readRun for a unit that starts a container which exists already, as kolla's does with
// `docker start -a etcd`. Only the engine has its settings, so they can be read, but not edited.
func (s *reading) readStored(ctx context.Context, command []string) error {
	client, name := container.Engine(command[0]), findStartedName(command)
	if name == "" || s.usesOtherEngine(client) {
		s.WhyUnread = strings.Join(command[:min(2, len(command))], " ") + " does not show the settings of its container"
		return nil
	}
	found, err := client.Inspect(ctx, briefReader{s.host}, name)
	if _, isOfEngine := errors.AsType[*container.EngineError](err); isOfEngine {
		s.WhyUnread = fmt.Sprintf("only %s has the settings of the container %s, and %v", path.Base(command[0]), name, err)
		return nil
	}
	if err != nil {
		return err
	}
	if len(found) == 0 {
		s.WhyUnread = fmt.Sprintf("the unit starts the container %s, which does not exist", name)
		return nil
	}
	spec := found[0].Spec
	etcd := cmdline.Process{Argv: spec.Argv(), Env: spec.Env}.Launched()
	s.Spec, s.Stored = &spec, name
	s.Etcd = etcd
	if s.WhyUnread = whyHidden(spec, etcd); s.WhyUnread == "" {
		s.IsComplete = true
	}
	return nil
}

// findStartedName returns the one container in `docker start -a NAME`; "" for any other command line.
func findStartedName(command []string) string {
	args := command[1:]
	if len(args) > 0 && args[0] == "container" {
		args = args[1:]
	}
	if len(args) == 0 || args[0] != "start" {
		return ""
	}
	names := slices.DeleteFunc(slices.Clone(args[1:]), func(w string) bool { return strings.HasPrefix(w, "-") })
	if len(names) != 1 || strings.Contains(names[0], cmdline.Unknown) {
		return ""
	}
	return names[0]
}
