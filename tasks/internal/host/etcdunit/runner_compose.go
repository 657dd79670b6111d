package etcdunit

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/compose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/overlay"
)

// composeRunner is the Runner for a service of Docker Compose.
type composeRunner struct {
	service compose.Service
	name    string // as the inventory spells it
}

func (n composeRunner) State(ctx context.Context, r conn.Reader) (conn.Unit, error) {
	u, err := n.service.State(ctx, r)
	u.Name = n.name
	return u, err
}

func (n composeRunner) Log(ctx context.Context, r conn.Reader, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	return n.service.Log(ctx, r, q)
}

func (n composeRunner) Next(ctx context.Context, r conn.Reader, u conn.Unit, more ...*conn.Glance) (Start, error) {
	if len(more) > 0 {
		conn.LookAt(ctx, r, more...)
	}
	d, err := findComposeFiles(ctx, r, n.service)
	if err != nil {
		return Start{}, err
	}
	s, err := d.read(ctx, r)
	s.mainPID = u.MainPID
	return s, err
}

func (n composeRunner) Edit(ctx context.Context, r conn.Reader, _ string) (*Configuration, error) {
	c := &Configuration{host: overlay.NewCache(r), unit: n.name, edits: map[string]string{}}
	var err error
	if c.systemd, err = r.Unit(ctx, n.name); errors.Is(err, conn.ErrNoUnit) {
		return c, nil
	} else if err != nil {
		return nil, err
	}
	d, err := findComposeFiles(ctx, r, n.service)
	if err != nil {
		return nil, err
	}
	c.declared = d
	c.now, err = c.read(ctx, nil)
	d.staged = err == nil && d.differsFromContainer(c.now.Start)
	return c, err
}

func (composeRunner) Write(ctx context.Context, h conn.Host, path, text string, attr conn.Attr) error {
	return h.WriteFile(ctx, path, conn.TextFile(text, attr))
}

func (composeRunner) Reload(context.Context, conn.Host) error { return nil }

// Start leaves a container alone that runs, which compose up would replace if the files have changed.
func (n composeRunner) Start(ctx context.Context, h conn.Host, _ bool) error {
	found, err := n.findRemovable(ctx, h)
	if err != nil || found.IsRunning() {
		return err
	}
	return n.service.Up(ctx, h, false)
}

// Restart creates a new container, since the old one keeps its settings.
func (n composeRunner) Restart(ctx context.Context, h conn.Host, _ bool) error {
	if _, err := n.findRemovable(ctx, h); err != nil {
		return err
	}
	return n.service.Up(ctx, h, true)
}

// findRemovable returns the containers of the service, or an error if they must not be replaced.
func (n composeRunner) findRemovable(ctx context.Context, r conn.Reader) (compose.Containers, error) {
	d, err := findComposeFiles(ctx, r, n.service)
	if err != nil {
		return compose.Containers{}, err
	}
	if d.whyBlocked != "" {
		return d.found, engine.Definite(errors.New(d.whyBlocked))
	}
	return d.found, checkRemovable(ctx, r, d.found.Own)
}

func (n composeRunner) Stop(ctx context.Context, h conn.Host) error { return n.service.Stop(ctx, h) }

func (n composeRunner) Enable(ctx context.Context, h conn.Host) error {
	return n.service.Enable(ctx, h)
}

func (composeRunner) AwaitDependents(context.Context, conn.Reader) error { return nil }

const composeMaskContent = `# Written by run %s of etcdplay, so that nothing starts %s: that run
# is not over yet, or has removed the member for good. An empty container has taken the name of etcd's.
# Playbooks that add a member here remove both. By hand: %s
`

func (n composeRunner) Mask(ctx context.Context, h conn.Host, run string) error {
	if _, err := n.findRemovable(ctx, h); err != nil {
		return err
	}
	return n.service.Mask(ctx, h, fmt.Sprintf(composeMaskContent, run, n.name, n.service.DescribeUnmask()))
}

func (n composeRunner) Unmask(ctx context.Context, h conn.Host, before conn.Unit) (conn.Unit, error) {
	if err := n.service.Unmask(ctx, h); err != nil {
		return before, err
	}
	return n.State(ctx, h)
}

func (n composeRunner) DescribeUnmask(string) string { return n.service.DescribeUnmask() }

func (n composeRunner) traits() Traits {
	return Traits{
		Kind: "a Compose service", Service: compose.DockerUnit, StagesEdits: true,
		Missing:      n.service.Files[0] + " does not exist. Put the Compose files of a member there, with its own name and addresses, and do not start it",
		WhyNoProbe:   "Docker would start the container again after a reboot in the middle of a probe",
		WhyNotAtBoot: "the service needs `restart: " + compose.BootPolicy + "`",
		LogScript:    advice.Shell(n.service.Argv("logs", "--tail", "50", n.service.Name)...),
		Files:        "the Compose files", SandboxLacks: "no Docker",
		Unrehearsed: "It cannot show the edits of those files, a missing image, or the container's mounts and ports. A plan on the real hosts shows the edits.",
		Usual:       map[string]engine.Usual{"masked": {Seconds: 2}, "unmasked": {Seconds: 1}, "started": {Seconds: 3, PerGiB: loadPerGiB}, "restarted": {Seconds: 4, PerGiB: loadPerGiB}},
		Notes: map[string]string{
			"masked":    "removes the container, but not its volumes; an empty container takes its name, so that `compose up` fails meanwhile",
			"restarted": "creates the container anew from the Compose file; other services are left alone",
			"enabled":   "enables " + compose.DockerUnit + ", and adds `restart: " + compose.BootPolicy + "` to the service in " + n.service.Files[0] + " if it has no such policy",
		},
	}
}
