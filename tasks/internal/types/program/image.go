package program

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/container"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
)

// fetchers are the programs that can fetch an image in advance, all with the same words.
var fetchers = []string{"docker", "podman", "nerdctl"}

// observeImage completes the state of a unit that starts a container. running is the version that
// runs, or "".
func (s state) observeImage(ctx context.Context, l engine.Look, img etcdunit.Image, version, running string) (state, error) {
	s.How, s.From, s.Running, s.Program, s.Tools = image, running, running, img.Starter, nil
	if version == "" {
		return s, nil // nothing can be undone here
	}
	if img.Version != version {
		return s.refuse(fmt.Sprintf("change it first, with a task etcd_configure with version = %q", version),
			"the unit on %s starts an image of etcd %s, not %s", l.Host.Name(), cmp.Or(img.Version, "of an unknown version"), version), nil
	}
	if img.Name == "" || !slices.Contains(fetchers, path.Base(img.Starter)) {
		return s, nil // it is fetched by the start
	}
	s.Image = img.Name
	var err error
	s.Present, err = s.hasImage(ctx, l.Host, s.Image)
	return s, err
}

// hasImage reports whether the engine has an image. A plan is told what it has now.
func (s state) hasImage(ctx context.Context, r conn.Reader, name string) (bool, error) {
	result, err := r.Query(ctx, conn.Command{Argv: []string{s.container.Starter, "image", "inspect", "--format", "{{.Id}}", name}, Unaffected: true})
	return err == nil && result.ExitCode == 0, err
}

// findMissingImages returns the images of these versions that the host lacks. It returns none that cannot be fetched
// in advance, or whose name does not follow from the version: etcd_configure refuses such a tag.
func (s state) findMissingImages(ctx context.Context, r conn.Reader, versions []string) (missing []string, err error) {
	if !slices.Contains(fetchers, path.Base(s.container.Starter)) {
		return nil, nil
	}
	for _, version := range lists.AppendNew(nil, versions...) {
		name := container.WithVersion(s.container.Name, version)
		if name == "" {
			continue
		}
		isPresent, err := s.hasImage(ctx, r, name)
		if err != nil {
			return nil, err
		}
		if !isPresent {
			missing = append(missing, name)
		}
	}
	return missing, nil
}

// isDefaultSandbox reports whether the unit is the one that a sandbox has by default. That stands in for
// any installation, so a command that is meant for real hosts has to work there. A sandbox that copies
// hosts with containers has their unit.
func (s state) isDefaultSandbox(ctx context.Context, r conn.Reader) bool {
	text, err := r.ReadFile(ctx, s.unitFile)
	return err == nil && bytes.HasPrefix(text, []byte("# etcd-member.service as Container Linux has it. In a sandbox "))
}

// fetchImage fetches an image, so that the member is not stopped for as long as that takes.
func (s state) fetchImage(ctx context.Context, h engine.Hands, name string) error {
	h.Say("fetching the image %s", name)
	client := s.container.Starter
	result, err := h.Host.Run(ctx, conn.Command{Argv: []string{client, "pull", name}})
	if err == nil && result.ExitCode != 0 {
		err = engine.Definite(fmt.Errorf("%s on %s cannot fetch %s: %s. If the host cannot reach the registry, load the image there with `%[1]s load`",
			path.Base(client), h.Host.Name(), name, strings.TrimSuffix(installed.LastLines(result), ".")))
	}
	return err
}
