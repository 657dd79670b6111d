package program

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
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
	result, err := l.Host.Query(ctx, conn.Command{Argv: []string{img.Starter, "image", "inspect", "--format", "{{.Id}}", s.Image}})
	s.Present = err == nil && result.ExitCode == 0
	return s, err
}

// isDefaultSandbox reports whether the unit is the one that a sandbox has by default. That stands in for
// any installation, so a command that is meant for real hosts has to work there. A sandbox that copies
// hosts with containers has their unit.
func (s state) isDefaultSandbox(ctx context.Context, r conn.Reader) bool {
	text, err := r.ReadFile(ctx, s.unitFile)
	return err == nil && bytes.HasPrefix(text, []byte("# etcd-member.service as Container Linux has it. In a sandbox "))
}

// fetchImage fetches the image, so that the member is not stopped for as long as that takes.
func (s state) fetchImage(ctx context.Context, h engine.Hands) error {
	h.Say("fetching the image %s", s.Image)
	result, err := h.Host.Run(ctx, conn.Command{Argv: []string{s.Program, "pull", s.Image}})
	if err == nil && result.ExitCode != 0 {
		err = engine.Definite(fmt.Errorf("%s on %s cannot fetch %s: %s", path.Base(s.Program), h.Host.Name(), s.Image, cmp.Or(lastLines(result), "no reason given")))
	}
	return err
}
