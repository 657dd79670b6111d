// Package dockerrun determines the container that a command such as `docker run` or `podman start` gives to etcd.
// It must not know units or edits, and never creates or starts a container.
package dockerrun

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// Client is a process that may create or start a container.
type Client struct {
	cmdline.Process
	User   string // that it runs as; "" for root
	Dir    string // its working directory
	Script string // what starts it, for messages
}

// Result is what is known of the container of a Client. It is zero if the Client starts none.
type Result struct {
	Spec       *container.Spec // nil if the command line is not understood
	Etcd       cmdline.Process // the process of Spec, without launchers such as tini
	EnvFiles   []source.File   // of --env-file
	Stored     string          // the name of a container that the client only starts; "" if it creates one
	IsPartial  bool            // the container gets more variables or mounts than Spec shows
	IsComplete bool            // nothing about the container is unknown
	WhyUnread  string          // why the settings of its etcd cannot be determined; "" if they can

	failure error // of the engine; nil if it has answered, or was not asked
}

// Read determines the container of a client. An error means that the host cannot be read.
func Read(ctx context.Context, host conn.Reader, client Client) (Result, error) {
	s := reading{host: host, client: client}
	err := s.readRun(ctx)
	return s.Result, err
}

// reading builds a Result.
type reading struct {
	Result
	host   conn.Reader
	client Client
}

func (c Client) absolutePath(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(c.Dir, name)
}

// runClients are the programs whose command line container.ParseRun knows.
var runClients = []string{"docker", "podman", "nerdctl"}

// readRun fills in the Result.
func (s *reading) readRun(ctx context.Context) error {
	client := s.client
	command := cmdline.ContainerCommand(client.Argv)
	if command == nil {
		return nil
	}
	if cmdline.IsCompose(command) {
		s.WhyUnread = "the unit runs Compose, so etcd's settings are in a Compose file. Remove unit from the inventory, or run init again"
		return nil
	}
	if !slices.Contains(runClients, path.Base(command[0])) {
		return nil
	}
	run, showsAll, err := parseRun(command)
	if errors.Is(err, container.ErrNotRun) {
		return s.readStored(ctx, command)
	}
	if err != nil {
		return nil // cmdline.EtcdArgs has found what it can
	}
	files, err := s.readEnvFiles(ctx, run.EnvFiles)
	if err != nil {
		return err
	}
	run.Env = run.Environment(client.Env, files)
	spec, err := s.resolve(ctx, run.Spec)
	if err != nil {
		return err
	}
	s.Spec, s.IsPartial = &spec, !showsAll
	etcd := cmdline.Process{Argv: spec.Argv(), Env: spec.Env}.Launched()
	s.Etcd = etcd
	if s.WhyUnread == "" {
		s.WhyUnread = whyHidden(spec, etcd)
	}
	if showsAll && spec.HasImage && s.failure == nil && s.WhyUnread == "" {
		s.IsComplete = true
	}
	return nil
}

// parseRun is container.ParseRun for a command line that may have the output of programs. showsAll is false if that
// may be options, or if an option refers to what the engine keeps.
func parseRun(command []string) (run container.Run, showsAll bool, err error) {
	run, err = container.ParseRun(command)
	if err != nil || run.Image != cmdline.Unknown {
		return run, run.Hidden == "" && !hasUnknownVariable(command), err
	}
	at := len(command) - len(run.Command) - 1
	if other, _, err := parseRun(slices.Delete(slices.Clone(command), at, at+1)); err == nil {
		return other, false, nil
	}
	return run, false, nil
}

// hasUnknownVariable reports whether the output of a program is the whole value of -e.
func hasUnknownVariable(command []string) bool {
	line := strings.Join(command, " ")
	return strings.Contains(line, " -e "+cmdline.Unknown) || strings.Contains(line, " --env "+cmdline.Unknown) || strings.Contains(line, " --env="+cmdline.Unknown)
}

// readEnvFiles returns the texts of the files of --env-file, and adds the files to s.EnvFiles. If one is missing, it
// sets s.WhyUnread.
func (s *reading) readEnvFiles(ctx context.Context, files []string) (texts []string, err error) {
	for _, file := range files {
		if text, isInlined := strings.CutPrefix(file, cmdline.InlinedFile); isInlined {
			texts = append(texts, text)
			if slices.Contains(strings.Split(text, "\n"), cmdline.Unknown) {
				s.WhyUnread = "the text of --env-file depends on the output of a command, in " + s.client.Script
			}
			continue
		}
		if strings.Contains(file, cmdline.Unknown) {
			s.WhyUnread = "the file of --env-file depends on the output of a command, in " + s.client.Script
			continue
		}
		file = s.client.absolutePath(file)
		content, err := s.host.ReadFile(ctx, file)
		if errors.Is(err, fs.ErrNotExist) {
			s.WhyUnread = fmt.Sprintf("the file %s of --env-file does not exist", file)
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		s.EnvFiles = append(s.EnvFiles, source.File{Path: file, Text: string(content)})
		texts = append(texts, string(content))
	}
	return texts, nil
}

// resolve adds what the engine knows. If the engine does not answer, it notes that in s.failure, and returns what the
// command line shows.
func (s *reading) resolve(ctx context.Context, spec container.Spec) (container.Spec, error) {
	for i, m := range spec.Mounts {
		if strings.Contains(m.Volume, cmdline.Unknown) { // which may as well be a path
			spec.Mounts[i] = container.Mount{Source: "/" + cmdline.Unknown, Target: m.Target}
		} else if m.Source != "" {
			spec.Mounts[i].Source = s.client.absolutePath(m.Source)
		}
	}
	if s.isRootless(spec.Engine) {
		spec.MapsUsers = true
	}
	if s.usesOtherEngine(spec.Engine) {
		spec.Engine = ""
	}
	if spec.Engine == "" || strings.Contains(spec.Image, cmdline.Unknown) {
		return spec, nil
	}
	resolved, err := spec.Engine.Resolve(ctx, briefReader{s.host}, spec)
	if _, isOfEngine := errors.AsType[*container.EngineError](err); isOfEngine {
		s.failure = err
		return resolved, nil
	}
	return resolved, err
}

// isRootless reports whether podman runs as another user than root, and so has that user's images and volumes.
func (s *reading) isRootless(client container.Engine) bool {
	user := s.client.User
	return path.Base(string(client)) == "podman" && !slices.Contains([]string{"", "root", "0"}, user)
}

// usesOtherEngine reports whether the unit's client has other images and volumes than the same client shows to root.
func (s *reading) usesOtherEngine(client container.Engine) bool {
	env := s.client.Env
	isSet := func(name string) bool { return env[name] != "" }
	redirections := []string{"DOCKER_HOST", "DOCKER_CONTEXT", "CONTAINER_HOST", "CONTAINER_CONNECTION", "CONTAINERS_STORAGE_CONF"}
	return s.isRootless(client) || slices.ContainsFunc(redirections, isSet)
}

// WhyUnlocated returns why the host's path for a path of the container is unknown; "" if the engine has answered, or
// its answer is not needed.
func (c Result) WhyUnlocated(file string) string {
	if c.failure == nil || file == "" || c.Spec.HostPath(file) != "" {
		return ""
	}
	for _, m := range c.Spec.Mounts {
		if m.Volume != "" && strings.HasPrefix(path.Clean(file)+"/", path.Clean(m.Target)+"/") {
			return fmt.Sprintf("%s is on the volume %s, whose directory is unknown because %v", file, m.Volume, c.failure)
		}
	}
	return ""
}

// briefReader makes its queries brief, so that a plan and an edit ask the engine once. The host ends a client whose
// daemon hangs, which would else hold up each reader of the settings.
type briefReader struct{ conn.Reader }

func (r briefReader) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	const timedOut = 124 // the exit code of timeout(1)
	c.Brief = true
	c.Argv = append([]string{"timeout", "20"}, c.Argv...)
	result, err := r.Reader.Query(ctx, c)
	if errors.Is(err, fs.ErrNotExist) {
		return conn.Result{ExitCode: 127, Stderr: []byte("timeout(1) is not installed")}, nil
	}
	if result.ExitCode == timedOut {
		result.Stderr = []byte("no answer within 20 s")
	}
	return result, err
}
