package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/compose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/dockerrun"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// composeFiles is the declaration of a Compose service.
type composeFiles struct {
	compose.Service
	found      compose.Containers
	whyBlocked string // why its container must not be created again, whatever the files say; "" if it may
	staged     bool

	// evaluated has the Start for each text of the files. Compose takes tenths of a second, and edits try many texts.
	evaluated map[string]Start
	mounts    map[string][]container.Mount // by the Surroundings of the files
}

// findComposeFiles asks Docker and systemd what no edit changes.
func findComposeFiles(ctx context.Context, r conn.Reader, s compose.Service) (*composeFiles, error) {
	d := &composeFiles{Service: s, evaluated: map[string]Start{}, mounts: map[string][]container.Mount{}}
	var err error
	d.found, err = s.Find(ctx, r)
	if failure, ok := errors.AsType[*container.EngineError](err); ok {
		d.whyBlocked = "Docker does not answer (" + failure.Said + "). Start it: systemctl start " + compose.DockerUnit
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	if d.whyBlocked = s.WhyOtherFiles(d.found); d.whyBlocked == "" {
		d.whyBlocked, err = s.WhyAttached(ctx, r)
	}
	return d, err
}

func (d *composeFiles) read(ctx context.Context, r conn.Reader) (Start, error) {
	files, err := d.ReadFiles(ctx, r)
	if err != nil {
		return Start{}, err
	}
	key := fmt.Sprintf("%q", files)
	s, isKnown := d.evaluated[key]
	if !isKnown {
		if s, err = d.evaluate(ctx, r, files); err != nil {
			return Start{}, err
		}
		d.evaluated[key] = s
	}
	if s.whyUnread != "" {
		return s, nil
	}
	s.host = r
	s.sources = slices.Clone(s.sources)
	return s, s.readSettings(ctx)
}

// evaluate returns a Start without its settings.
func (d *composeFiles) evaluate(ctx context.Context, r conn.Reader, files []compose.File) (Start, error) {
	config, why, err := d.Evaluate(ctx, r, files)
	if err != nil {
		return Start{}, err
	}
	spec := config.Spec
	if why == "" {
		why = d.whyBlocked
	}
	if why == "" {
		if spec.Mounts, err = d.findMounts(ctx, r, files, config); err != nil {
			return Start{}, err
		}
		if spec, err = compose.Docker.Resolve(ctx, r, spec); err != nil {
			return Start{}, err
		}
		why = dockerrun.WhyNotEtcd(spec)
	}
	s := startInContainer(r, spec, lists.Map(files, func(f compose.File) source.File { return source.File{Path: f.Path, Text: f.Text} }))
	s.Argv = append([]string{"etcd"}, s.Argv[1:]...) // the same for an image that is not on the host yet
	s.declared = d
	s.surroundings = config.Surroundings
	s.whyUnread = why
	return s, nil
}

func (d *composeFiles) findMounts(ctx context.Context, r conn.Reader, files []compose.File, config compose.Config) ([]container.Mount, error) {
	if mounts, isKnown := d.mounts[config.Surroundings]; isKnown {
		return mounts, nil
	}
	mounts, err := d.FindMounts(ctx, r, d.found, files, config)
	if err == nil {
		d.mounts[config.Surroundings] = mounts
	}
	return mounts, err
}

func (d *composeFiles) isManifest(path string) bool { return slices.Contains(d.Files, path) }

func (d *composeFiles) isStaged() bool { return d.staged }

// differsFromContainer reports whether a boot, which starts the container that exists, would use other settings than next.
func (d *composeFiles) differsFromContainer(next Start) bool {
	if len(d.found.Own) == 0 || next.whyUnread != "" {
		return false
	}
	now := d.found.Own[0]
	sameSettings := maps.Equal(settingsOf(now.Env, now.Argv()[1:]), settingsOf(next.Env, next.Args))
	return !sameSettings || now.Image != next.container.Image
}

func (d *composeFiles) findObstacles(s Start) []string {
	if s.whyUnread != "" {
		return []string{s.whyUnread}
	}
	return s.findUnmounted(d.Files[0])
}

// checkRemovable returns an error if removing one of these containers would delete etcd's data, or leave it in a volume
// that no later container gets.
func checkRemovable(ctx context.Context, r conn.Reader, containers []container.Container) error {
	for _, c := range containers {
		s := startInContainer(r, c.Spec, nil)
		if err := s.readSettings(ctx); err != nil {
			return err
		}
		dir, _ := s.DataDir()
		hasLostWAL := settingsOf(s.Env, s.Args)["wal-dir"].Value != "" && s.Value("wal-dir") == ""
		isKept := dir.Value != "" && !anonymousVolume.MatchString(dir.Value+"/") && !hasLostWAL
		if !isKept && !c.Started.IsZero() {
			return engine.Definite(fmt.Errorf("the data of etcd is not shown to be on a bind mount or named volume of the container %s, "+
				"so the container is not removed. Copy the data out of it first, with docker cp", c.Name))
		}
	}
	return nil
}
