package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func prepareType() *engine.Type {
	return engine.Define(engine.Spec[prepareArgs, prepareState, prepareResults]{
		Name: "etcd_install",
		Doc: "Gives a host etcd's user, binary and unit, as far as it lacks them and the inventory has an install block. It overwrites nothing, " +
			"and runs no package manager. The unit has no settings and is not enabled. Unless the host has a member's data or runs etcd, " +
			"the unit is masked first, so that nothing starts etcd on an empty directory.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, KeepsMembers: true, Timeout: 20 * time.Minute,
		Usual:   engine.Usual{Seconds: 3, Unsure: true},
		Observe: observePrepare, Plan: plans.Saying("install what etcd needs", planPrepare), Guard: guardPrepare, Apply: applyPrepare, Settle: settlePrepare, Verify: verifyPrepare,
		Advance: advancePrepare, Purpose: engine.InstallsEtcd,
		Footprint: func(ctx context.Context, l engine.Look, _ prepareArgs, s prepareState) engine.Footprint {
			return footprint(ctx, l, args{}, s.Release)
		},
	})
}

type prepareArgs struct {
	Version  string `play:"version,nosecret" default:"version of the install block" doc:"The version to install, such as 3.6.16."`
	Binary   string `play:"binary,nosecret" default:"binary of the install block, else an etcd in systemd's PATH, else /usr/local/bin/etcd" doc:"The path of the binary, for a host without a unit."`
	OnlyMask bool   `play:"only_mask" default:"false" doc:"Install nothing, and only mask the unit. This is for a host that lacks only its certificates."`
}

type prepareResults struct {
	Changed bool   `play:"changed" doc:"Whether anything had to be done."`
	Version string `play:"version" doc:"The version that the unit starts, if the binary or the unit was installed; else empty."`
	Binary  string `play:"binary" doc:"The path of the binary that was installed; empty if none was."`
	SHA256  string `play:"sha256" doc:"Its SHA-256."`
	Masked  string `play:"masked" doc:"The unit that was masked; empty if none was."`
}

type prepareState struct {
	Lacks   lacks  `json:"lacks"`
	Mask    string `json:"mask"` // the unit, if it has to be masked
	Version string `json:"version"`
	Release state  `json:"release"` // the binaries to send, or why the host cannot be prepared
}

func (s prepareState) needed() bool { return s.Lacks.any() || s.Mask != "" }

func (s prepareState) results() prepareResults {
	r := prepareResults{Changed: s.needed(), Version: s.Version, Masked: s.Mask}
	if s.Lacks.Binary {
		r.Binary = s.Lacks.Path
		r.SHA256 = s.Release.Sums["etcd"]
	}
	return r
}

func (s prepareState) refuse(help, text string, args ...any) (prepareState, error) {
	s.Release = s.Release.refuse(help, text, args...)
	return s, nil
}

// source returns the arguments with which etcd_program would install the binary.
func (s prepareState) source(from *engine.Install) args {
	a := args{Version: s.Version}
	if from.Source != "" {
		a.Source = &from.Source
	}
	if from.SHA256 != "" {
		a.SHA256 = &from.SHA256
	}
	return a
}

const moveAway = "move that file away, since nothing is overwritten"

func observePrepare(ctx context.Context, l engine.Look, a prepareArgs) (s prepareState, err error) {
	c, host := l.Cluster, l.Host.Name()
	k, err := readLacks(ctx, l.Host, c, a.Binary)
	if err != nil || (a.OnlyMask && k.Unit) {
		return s, err
	}
	hasData, err := pathstate.Exists(ctx, l.Host, rawformat.DefaultDirs(c.DataDir).Database())
	mayStart := !k.Unit && (hasData || k.unit.ActiveState == "active")
	if !mayStart && !etcdunit.IsMasked(k.unit) {
		s.Mask = c.Unit
	}
	if err != nil || a.OnlyMask || !k.any() {
		return s, err
	}
	s.Lacks = k
	switch {
	case c.Install == nil:
		return s.refuse("add an install block to the cluster block of the inventory", "%s lacks %s", host, prose.List(k.list(c)))
	case k.sandbox:
		return s.refuse("use a spare host of the sandbox", "%s is a host of a sandbox, on which etcd cannot be installed", host)
	case k.Unit:
		running, err := proc.List(ctx, l.Host)
		if err = plans.IgnoreImagined(err); err != nil {
			return s, err
		}
		if p := lists.Find(running.Processes, func(p proc.Process) bool { return !p.Isolated }); p != nil {
			return s.refuse("stop it, or correct unit in the inventory", "%s has no unit %s, but runs etcd as %s", host, c.Unit, p)
		}
	}
	wanted := cmp.Or(a.Version, c.Install.Version)
	switch {
	case k.Binary && wanted == "":
		return s.refuse(`write it into the install block of the inventory, such as version = "3.6.16"`, "nothing shows which version of etcd %s needs", host)
	case k.Binary:
		s.Version = wanted
		return s.chooseBinaries(ctx, l, adviseOtherPath(k, a))
	case !k.Unit:
		return s, nil
	case k.Version == "":
		return s.refuse(moveAway, "%s exists on %s, but does not run as etcd", k.Path, host)
	case wanted != "" && world.Release(k.Version) != world.Release(wanted):
		return s.refuse(moveAway, "%s on %s is etcd %s, and not %s", k.Path, host, k.Version, wanted)
	}
	s.Version = k.Version
	return s, nil
}

// adviseOtherPath says what to do if the binary's directory cannot be used; "" if the host's unit names that directory.
func adviseOtherPath(k lacks, a prepareArgs) string {
	switch {
	case !k.Unit:
		return ""
	case a.Binary != "":
		return "make that directory local and writable, because the host gets the unit of the other members, which starts etcd from there"
	}
	return `name a writable path on a local file system in the install block of the inventory, such as binary = "/opt/bin/etcd"`
}

// chooseBinaries adds etcd, and those of its tools that the source has and the host lacks. otherPath is as for checkRoom.
func (s prepareState) chooseBinaries(ctx context.Context, l engine.Look, otherPath string) (prepareState, error) {
	r := state{How: binary, Program: s.Lacks.Path, Tools: tools, arch: s.Lacks.arch, linux: true}
	r, err := r.chooseRelease(ctx, l, s.source(l.Cluster.Install))
	s.Release = r
	if err != nil || r.Problem != "" {
		return s, err
	}
	spots, err := r.readSpots(ctx, l.Host, lists.FlatMap(r.Items, func(i item) []string { return []string{i.Path, i.File} }))
	r.Items = slices.DeleteFunc(r.Items, func(i item) bool { return spots[i.Path].exists })
	s.Release = r.checkRoom(l.Host.Name(), spots, otherPath)
	return s, err
}

// unitText has no settings. A host that joins gets the unit and the settings of a member from etcd_configure.
const unitText = `[Unit]
Description=etcd
Documentation=https://etcd.io/docs
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User=%s
Group=%s
EnvironmentFile=-%s
ExecStart=%s
Restart=on-failure
RestartSec=5
TimeoutStartSec=0
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`

// unitFile returns the file of the unit. That of an instance is its template.
func (s prepareState) unitFile(c engine.Cluster) engine.Diff {
	name := c.Unit
	if template, _, isInstance := strings.Cut(name, "@"); isInstance {
		name = template + "@.service"
	}
	return engine.Diff{Path: "/etc/systemd/system/" + name, Action: "create", After: fmt.Sprintf(unitText, c.User, c.Group, c.EnvFile, s.Lacks.Path)}
}

func planPrepare(p engine.Planning, _ prepareArgs, s prepareState) (engine.Planned, prepareResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "install what the host lacks", Unknown: []string{"changed", "version", "binary", "sha256", "masked"}}, prepareResults{}
	case s.Release.Problem != "":
		return engine.Planned{Needed: true, Summary: "cannot be installed"}, s.results()
	case !s.needed():
		return engine.Planned{Summary: "etcd is installed"}, s.results()
	}
	var steps []string
	planned := engine.Planned{Needed: true}
	if s.Lacks.any() {
		steps = append(steps, "install "+prose.List(s.Lacks.list(p.Cluster)))
		planned.Action = engine.Action{Do: strings.TrimSpace("install etcd "+s.Version) + " on", Whom: p.Host}
	}
	if s.Mask != "" {
		steps = append(steps, "mask "+s.Mask)
	}
	planned.Summary = strings.Join(steps, "; ")
	if s.Lacks.Binary {
		planned.Details = slices.Concat([]engine.Detail{{Name: "source", Value: s.Release.Source}}, s.Release.Details, s.Release.describe(""))
	}
	if s.Lacks.Unit {
		planned.Diffs = []engine.Diff{s.unitFile(p.Cluster)}
	}
	return planned, s.results()
}

func guardPrepare(_ string, _ prepareArgs, s prepareState, _ *world.World) (v world.Verdict) {
	if s.Release.Problem != "" {
		v.Checks = append(v.Checks, world.Check{ID: "can-install", Text: s.Release.Problem, Help: s.Release.Help})
	}
	return v
}

// accountScript creates the group $2 and the user $1 with the home $3, unless they exist. A number needs no entry.
const accountScript = `
PATH=$PATH:/usr/sbin:/sbin
case $2 in *[!0-9]*) getent group "$2" >/dev/null || groupadd --system "$2" || exit ;; esac
case $1 in *[!0-9]*)
  id -u "$1" >/dev/null 2>&1 ||
    useradd --system --gid "$2" --home-dir "$3" --no-create-home --shell "$(command -v nologin || echo /bin/false)" "$1" || exit ;;
esac
sync /etc
`

// applyPrepare writes the mask first and the unit last, so that etcd cannot start at any point in between.
func applyPrepare(ctx context.Context, h engine.Hands, _ prepareArgs, s prepareState) (prepareResults, error) {
	c, runner := h.Cluster, etcdunit.RunnerOf(h.Cluster.Unit)
	steps := []struct {
		isNeeded bool
		do       func() error
	}{
		{s.Mask != "", func() error { return runner.Mask(ctx, reloading{h.Host}, h.RunID) }},
		{s.Lacks.Account, func() error {
			return runScript(ctx, h.Host, "creating the user "+c.User, accountScript, c.User, c.Group, c.DataDir)
		}},
		{s.Lacks.Binary, func() error { return s.installBinaries(ctx, h) }},
		{s.Lacks.Unit, func() error {
			unit := s.unitFile(c)
			return runner.Write(ctx, h.Host, unit.Path, unit.After, conn.Attr{Mode: 0o644})
		}},
		{s.Lacks.Unit, func() error { return runner.Reload(ctx, h.Host) }},
	}
	for _, step := range steps {
		if !step.isNeeded {
			continue
		}
		if err := step.do(); err != nil {
			return s.results(), err
		}
	}
	return s.results(), nil
}

// reloading is a host on which a mask takes effect by a reload of systemd. The faster way needs a unit that exists.
type reloading struct{ conn.Host }

func (h reloading) Units() conn.Units { return struct{ conn.Units }{h.Host.Units()} }

func (s prepareState) installBinaries(ctx context.Context, h engine.Hands) error {
	dir := path.Dir(s.Lacks.Path)
	exists, err := pathstate.Exists(ctx, h.Host, dir)
	if err == nil && !exists {
		err = h.Host.Mkdir(ctx, dir, conn.Attr{Mode: 0o755})
	}
	if err != nil {
		return err
	}
	_, err = apply(ctx, h, s.source(h.Cluster.Install), s.Release)
	return err
}

func settlePrepare(ctx context.Context, l engine.Look, a prepareArgs, before prepareState) (engine.Settlement, prepareResults, error) {
	now, err := observePrepare(ctx, l, a)
	return plans.Settlement(!now.needed(), true), before.results(), err
}

func verifyPrepare(ctx context.Context, l engine.Look, a prepareArgs, _ prepareResults) error {
	now, err := observePrepare(ctx, l, a)
	switch {
	case err != nil:
		return err
	case now.Lacks.any():
		return fmt.Errorf("%s still lacks %s", l.Host.Name(), prose.List(now.Lacks.list(l.Cluster)))
	case now.Mask != "":
		return errors.New(now.Mask + " is not masked")
	}
	return nil
}

func advancePrepare(host, _ string, _ prepareArgs, r prepareResults, w *world.World) {
	if r.Version != "" {
		w.SetProgram(host, r.Version)
	}
	if r.Binary != "" {
		w.Host(host).MarkPresent(r.Binary)
	}
	if r.Masked != "" {
		w.MaskUnit(host, r.Masked, true)
	}
}
