package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Engine is the client of a container engine on a host, such as docker or /usr/bin/podman. None of its methods contacts
// a registry.
type Engine string

// EngineStopped is the SubState of a member that cannot run because the daemon of its engine does not.
const EngineStopped = "engine-stopped"

// EngineError says that the host was reached, but the engine has not answered, as when its daemon is down.
type EngineError struct {
	Command string
	Said    string
}

func (e *EngineError) Error() string { return "`" + e.Command + "` fails: " + e.Said }

// askScript does not connect to a Docker daemon that is stopped. Its socket unit would start it, and with it all containers.
// In a sandbox, the client would be that of the operator's own machine.
const askScript = `if [ -n "$SANDBOX_ROOT" ]; then
	echo 'a sandbox has no container engine' >&2
	exit 1
fi
if [ "${1##*/}" = docker ] && [ ! -e /run/docker.pid ] && systemctl -q is-active docker.socket 2>/dev/null && ! systemctl -q is-active docker.service; then
	echo 'docker.service does not run' >&2
	exit 1
fi
timeout ` + answerSeconds + ` "$@"
code=$?
[ $code != 124 ] || echo 'it has not answered within ` + answerSeconds + ` seconds' >&2
exit $code`

// answerSeconds limits the wait for a daemon that hangs, so that a check can still tell it from a host that is down.
const answerSeconds = "15"

// Ask runs the engine's client with arguments that change nothing, and returns what it prints. The error is an
// *EngineError if the client fails. No plan changes what an engine answers.
func (e Engine) Ask(ctx context.Context, r conn.Reader, args ...string) ([]byte, error) {
	argv := append([]string{"sh", "-c", askScript, "sh", string(e)}, args...)
	said, err := r.Query(ctx, conn.Command{Argv: argv, Unaffected: true, Brief: true})
	if err != nil {
		return nil, err
	}
	if said.ExitCode != 0 {
		command := path.Base(string(e)) + " " + strings.Join(args[:min(len(args), 2)], " ")
		return said.Stdout, &EngineError{Command: command, Said: prose.LastLine(said.Stderr)}
	}
	return said.Stdout, nil
}

// inspect decodes the objects of a kind that exist. For a missing one, both engines fail and still print the others.
func inspect[T any](ctx context.Context, r conn.Reader, e Engine, kind string, names ...string) (found []T, err error) {
	printed, err := e.Ask(ctx, r, append([]string{kind, "inspect"}, names...)...)
	if failure, ok := errors.AsType[*EngineError](err); ok && isMissing(failure.Said) {
		err = nil
	}
	if err != nil || len(strings.TrimSpace(string(printed))) == 0 {
		return nil, err
	}
	if err := json.Unmarshal(printed, &found); err != nil {
		return nil, &EngineError{Command: path.Base(string(e)) + " " + kind + " inspect", Said: fmt.Sprintf("its answer is not understood: %v", err)}
	}
	return found, nil
}

// isMissing tells a missing object from an engine that is down. The engines have the same exit code for both.
func isMissing(said string) bool {
	said = strings.ToLower(said)
	isAboutSocket := strings.Contains(said, "no such file") || strings.Contains(said, "no such host")
	return !isAboutSocket && (strings.Contains(said, "no such ") || strings.Contains(said, "image not known"))
}

// config is the part of an image or a container that says what runs.
type config struct {
	Image           string
	Entrypoint, Cmd words
	Env             []string
	User            string
	WorkingDir      string
	Volumes         map[string]struct{}
	Labels          map[string]string
}

// words is a command line. podman before 5 prints the entry point of a container as one string.
type words []string

func (w *words) UnmarshalJSON(text []byte) error {
	var line string
	if json.Unmarshal(text, &line) == nil {
		*w = strings.Fields(line)
		return nil
	}
	return json.Unmarshal(text, (*[]string)(w))
}

// Resolve returns the Spec with the defaults of its image, and with the host's paths of its named volumes.
func (e Engine) Resolve(ctx context.Context, r conn.Reader, s Spec) (Spec, error) {
	s.Engine = e
	images, err := inspect[struct{ Config config }](ctx, r, e, "image", s.Image)
	if err != nil {
		return s, err
	}
	if len(images) > 0 {
		s.addDefaults(images[0].Config)
	}
	s.Mounts = slices.Clone(s.Mounts)
	for i, m := range s.Mounts {
		if m.Volume == "" {
			continue
		}
		dir, err := e.locateVolume(ctx, r, m.Volume)
		if err != nil {
			return s, err
		}
		if path.IsAbs(dir) {
			s.Mounts[i].Source = path.Join(dir, m.Subpath)
		}
	}
	return s, nil
}

func (s *Spec) addDefaults(image config) {
	s.HasImage = true
	if s.Entrypoint == nil { // an entry point of its own also drops the image's command
		s.Entrypoint = image.Entrypoint
		if len(s.Command) == 0 {
			s.Command = image.Cmd
		}
	}
	env := ParseEnv(image.Env)
	maps.Copy(env, s.Env)
	s.Env = env
	if s.User == "" {
		s.User = image.User
	}
	if s.Dir == "" {
		s.Dir = path.Join("/", image.WorkingDir)
	}
	// An anonymous volume of the image hides a part of a mount above it.
	for _, target := range slices.Sorted(maps.Keys(image.Volumes)) {
		if !slices.ContainsFunc(s.Mounts, func(m Mount) bool { return path.Clean(m.Target) == path.Clean(target) }) {
			s.Mounts = append(slices.Clip(s.Mounts), Mount{Target: target})
		}
	}
}

// locateVolume returns the directory of a named volume, also of one that the next start would create. It is "" if
// the volume is mounted only while a container uses it.
func (e Engine) locateVolume(ctx context.Context, r conn.Reader, name string) (string, error) {
	volumes, err := inspect[struct {
		Driver, Mountpoint string
		Options            map[string]string
	}](ctx, r, e, "volume", name)
	if err != nil {
		return "", err
	}
	if len(volumes) == 0 {
		return e.predictVolume(ctx, r, name)
	}
	v := volumes[0]
	switch {
	case v.Driver != "local":
		return "", nil
	case slices.Contains(strings.Split(v.Options["o"], ","), "bind"):
		return v.Options["device"], nil
	case v.Options["device"] != "":
		return "", nil
	}
	return v.Mountpoint, nil
}

func (e Engine) predictVolume(ctx context.Context, r conn.Reader, name string) (string, error) {
	format := "{{.DockerRootDir}}/volumes"
	if path.Base(string(e)) == "podman" {
		format = "{{.Store.VolumePath}}"
	}
	printed, err := e.Ask(ctx, r, "info", "--format", format)
	if err != nil {
		return "", err
	}
	return path.Join(strings.TrimSpace(string(printed)), name, "_data"), nil
}

// Container is one that exists, whether it runs or not.
type Container struct {
	Spec
	ID, Name string
	ImageID  string
	Labels   map[string]string

	Status   string // created, running, paused, restarting, exited, removing or dead
	PID      int
	ExitCode int
	Started  time.Time // the last time; zero if never
	Restarts int       // by its Policy
	Policy   string    // for restarts: always, unless-stopped, on-failure, or no

	Created     time.Time
	Ports       map[string][]Binding // by the container's port, such as 2379/tcp
	Networks    map[string]Endpoint  // by name
	NetworkMode string               // the network that it was created in
	ReadOnly    []string             // the targets of such Mounts
}

// Binding is where the host publishes a port. Empty fields are left to the engine.
type Binding struct{ HostIP, HostPort string }

// Endpoint is a container's connection to a network.
type Endpoint struct {
	Aliases    []string
	IPAMConfig struct{ IPv4Address, IPv6Address string } // only fixed addresses
}

type inspected struct {
	ID, Name, Image string
	RestartCount    int
	Config          config
	State           struct {
		Status        string
		Pid, ExitCode int
		StartedAt     time.Time
	}
	Created    time.Time
	HostConfig struct {
		RestartPolicy struct{ Name string }
		PortBindings  map[string][]Binding
		NetworkMode   string
	}
	NetworkSettings struct{ Networks map[string]Endpoint }
	Mounts          []struct {
		Name, Source, Destination string
		RW                        bool
	}
}

// Inspect returns those of the containers with these names or IDs that exist.
func (e Engine) Inspect(ctx context.Context, r conn.Reader, names ...string) ([]Container, error) {
	if len(names) == 0 {
		return nil, nil
	}
	found, err := inspect[inspected](ctx, r, e, "container", names...)
	return lists.Map(found, func(i inspected) Container { return i.toContainer(e) }), err
}

// List returns the containers that have all of these labels, each NAME or NAME=VALUE.
func (e Engine) List(ctx context.Context, r conn.Reader, labels ...string) ([]Container, error) {
	args := []string{"ps", "--all", "--quiet", "--no-trunc"}
	for _, label := range labels {
		args = append(args, "--filter", "label="+label)
	}
	printed, err := e.Ask(ctx, r, args...)
	if err != nil {
		return nil, err
	}
	return e.Inspect(ctx, r, strings.Fields(string(printed))...)
}

func (i inspected) toContainer(e Engine) Container {
	c := Container{
		Engine: e, Image: i.Config.Image, HasImage: true,
		Entrypoint: i.Config.Entrypoint, Command: i.Config.Cmd, Env: ParseEnv(i.Config.Env), User: i.Config.User,
		ID: i.ID, Name: strings.TrimPrefix(i.Name, "/"), ImageID: i.Image, Labels: i.Config.Labels,
		Status: i.State.Status, PID: i.State.Pid, ExitCode: i.State.ExitCode, Started: i.State.StartedAt,
		Restarts: i.RestartCount, Policy: i.HostConfig.RestartPolicy.Name,
		Created: i.Created, Ports: i.HostConfig.PortBindings, Networks: i.NetworkSettings.Networks, NetworkMode: i.HostConfig.NetworkMode,
	}
	for _, m := range i.Mounts {
		c.Mounts = append(c.Mounts, Mount{Target: m.Destination, Source: m.Source, Volume: m.Name})
		if !m.RW {
			c.ReadOnly = append(c.ReadOnly, m.Destination)
		}
	}
	return c
}
