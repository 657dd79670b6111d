package etcdunit

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/compose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// findComposeService returns the one service on a host that runs etcd, or has done so; "" if there is none, or more than one.
func findComposeService(ctx context.Context, r conn.Reader) (unit string, err error) {
	all, err := listComposeContainers(ctx, r)
	if err != nil || len(all) == 0 {
		return "", err
	}
	return chooseService(all, beginListing(ctx, r)().Processes), nil
}

// listComposeContainers returns none if the host has no Docker, or if that does not answer.
func listComposeContainers(ctx context.Context, r conn.Reader) ([]container.Container, error) {
	if _, err := r.Stat(ctx, dockerSocket); err != nil { // then there is no Docker, or the next read reports the error
		return nil, nil
	}
	all, err := compose.ListAll(ctx, r)
	if _, isOfEngine := errors.AsType[*container.EngineError](err); isOfEngine {
		return nil, nil
	}
	return all, err
}

// chooseService returns the one service whose container is that of a member; "" if there is none, or more than one.
// processes are the etcd servers that run on the host.
func chooseService(all []container.Container, processes []proc.Process) string {
	running, stopped := listServices(all, processes)
	if len(running) == 0 {
		running = stopped
	}
	if len(running) != 1 {
		return ""
	}
	return running[0]
}

// listServices returns the services whose containers are those of members.
func listServices(all []container.Container, processes []proc.Process) (running, stopped []string) {
	members := lists.Filter(all, func(c container.Container) bool {
		return compose.IsMask(c) || runsMember(c.Spec) || hasProcess(c, processes)
	})
	if len(members) == 0 && len(processes) == 0 {
		members = lists.Filter(all, mayRunMember)
	}
	for _, c := range members {
		service, ok := compose.ServiceOf(c)
		switch {
		case !ok:
		case c.PID != 0:
			running = lists.AppendNew(running, service.String())
		default:
			stopped = lists.AppendNew(stopped, service.String())
		}
	}
	return running, stopped
}

// hasProcess reports whether one of the processes runs in the container, whatever has started it there.
func hasProcess(c container.Container, processes []proc.Process) bool {
	return c.PID != 0 && slices.ContainsFunc(processes, func(p proc.Process) bool {
		return p.PID == c.PID || slices.Contains(p.Ancestors, c.PID)
	})
}

// serverWords matches what only the command of a server has.
var serverWords = lazyregexp.New(`-listen-(client|peer)-urls|/opt/bitnami/scripts/etcd/run\.sh`)

// mayRunMember recognizes a container that starts etcd through a script while no process shows that. A client may
// share the server's variables through an env_file, so they count only if the image or the service is named after etcd.
func mayRunMember(c container.Container) bool {
	service, _ := compose.ServiceOf(c) // without one, the name is empty
	isNamed := strings.Contains(c.Image, "etcd") || strings.Contains(service.Name, "etcd")
	listens := c.Env["ETCD_LISTEN_CLIENT_URLS"] != "" || c.Env["ETCD_LISTEN_PEER_URLS"] != ""
	return (isNamed && listens) || serverWords.MatchString(strings.Join(c.Argv(), " "))
}

// preferCompose returns the installation of the Compose service if the unit that was found only runs Compose, and else found.
func preferCompose(ctx context.Context, r conn.Reader, found engine.Installation, units []conn.Unit) (engine.Installation, error) {
	runsCompose := slices.ContainsFunc(units, func(u conn.Unit) bool {
		command := cmdline.ContainerCommand(cmdline.OfEtcd(u.ExecStart))
		return u.Name == found.Unit && command != nil && cmdline.IsCompose(command)
	})
	if !runsCompose {
		return found, nil
	}
	service, err := findComposeService(ctx, r)
	if err != nil || service == "" {
		return found, err
	}
	return readComposeInstallation(ctx, r, service)
}

const dockerSocket = "/run/docker.sock"

// runsMember tells a server of etcd from its clients, which have ETCD_ variables too, and from its proxies.
func runsMember(spec container.Spec) bool {
	argv := spec.Argv()
	if proc.HasEtcdName(argv[0]) {
		return len(argv) == 1 || strings.HasPrefix(argv[1], "-")
	}
	return spec.Env["ETCD_INITIAL_ADVERTISE_PEER_URLS"] != "" || strings.Contains(strings.Join(argv, " "), "-initial-advertise-peer-urls")
}

// readComposeInstallation returns the installation of a service; an empty one if the host lacks its files.
func readComposeInstallation(ctx context.Context, r conn.Reader, unit string) (engine.Installation, error) {
	u, err := r.Unit(ctx, unit)
	if errors.Is(err, conn.ErrNoUnit) {
		return engine.Installation{}, nil
	}
	if err != nil {
		return engine.Installation{}, err
	}
	h, err := ReadHost(ctx, r, u.Name, nil)
	if err = errors.Join(err, h.Unread); err != nil {
		return engine.Installation{}, err
	}
	return h.describeInstallation(ctx, r)
}
