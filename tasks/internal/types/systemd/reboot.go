package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// Why a host is rebooted once. The intent has the boot ID, and the command acts only in that boot. It
// leaves a mark until the next one. So after a lost answer, another ID means done, the mark means under
// way, and only the old ID without the mark means that nothing was requested.

// Reboot reboots a host.
func Reboot() *engine.Type {
	return engine.Define(engine.Spec[rebootArgs, rebootState, rebootResults]{
		Name: "reboot", Purpose: engine.RebootsHost,
		DeedOf: func(rebootArgs, map[string]bool) engine.Deed { return engine.Deed{HasOwnRules: true} },
		Doc: "Reboots a host, and waits until it has a new boot ID and its etcd is active. For the member there, this is a " +
			"restart, and is refused for the same reasons: see systemd_unit. It is also refused if etcd would not start at boot, if its data is in memory or in /tmp, and for the " +
			"machine that runs etcdplay. A resumed run does not reboot a second time. In a sandbox, only the sandbox's host " +
			"is rebooted; if it has the file /boot/broken, it stays off.",
		Example: `task "reboot" "host" {
  on      = host.node1
  timeout = "20m"
}`,
		Effect: engine.Change, Where: engine.OnHost, Timeout: 15 * time.Minute, Surveyed: true,
		Usual:   engine.Usual{Seconds: 60, Unsure: true},
		Observe: observeReboot, Plan: planReboot, Guard: guardReboot, Apply: applyReboot,
		Settle: settleReboot, Verify: verifyReboot, Advance: advanceReboot,
		Longer: func(engine.Look) time.Duration { return 2 * time.Minute },
	})
}

type rebootArgs struct {
	AllowDowntime bool `play:"allow_downtime" doc:"Allow a reboot that costs the cluster its quorum." default:"false"`
	KeepRelease   bool `play:"keep_release" doc:"Refuse the reboot if the member would come back with a different minor version of etcd." default:"false"`
}

// asRestart returns what the reboot does to the unit of a member.
func (a rebootArgs) asRestart(unit string) unitArgs {
	return unitArgs{Unit: unit, State: "restarted", AllowDowntime: a.AllowDowntime, KeepRelease: a.KeepRelease}
}

type rebootResults struct {
	BootID  string `play:"boot_id" doc:"The ID of the new boot."`
	Unit    string `play:"unit" doc:"The unit of the member that was restarted; empty if the host has none."`
	Version string `play:"version" doc:"The version of etcd that it was started with; empty if that is unknown."`
	Release string `play:"release" doc:"The minor version, such as 3.6. The reboot is refused if this differs from the minor version in the plan."`
}

type rebootState struct {
	Boot   string    `json:"boot"`
	IsSelf bool      `json:"is_self"` // etcdplay runs on this machine
	Unit   string    `json:"unit"`    // of the member; "" if the host has none
	Etcd   unitState `json:"etcd"`
	AtBoot atBoot    `json:"at_boot"`

	process processState
}

func (s rebootState) results(boot string) rebootResults {
	return rebootResults{BootID: boot, Unit: s.Unit, Version: s.Etcd.Next.Version, Release: releases.Minor(s.Etcd.Next.Version)}
}

func observeReboot(ctx context.Context, l engine.Look, a rebootArgs) (s rebootState, err error) {
	if s.Boot, err = readBootID(ctx, l.Host); err != nil {
		return s, err
	}
	own, _ := os.ReadFile(conn.BootIDFile) // a machine without one is no host
	if s.IsSelf = strings.TrimSpace(string(own)) == s.Boot; s.IsSelf {
		return s, nil
	}
	u, err := readUnit(ctx, l.Host, l.Cluster.Unit)
	isMember := slices.Contains(l.Cluster.Members, l.Host.Name())
	if !isMember && (errors.Is(err, conn.ErrNoUnit) || (err == nil && stateOf(u).phase() == stopped)) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	if s.AtBoot, err = readAtBoot(ctx, l.Host, u); err != nil {
		return s, err
	}
	s.Unit = l.Cluster.Unit
	member, err := observeMember(ctx, l, a.asRestart(s.Unit))
	s.Etcd, s.process = member.unitState, member.Process
	s.AtBoot.Hidden = s.Etcd.start.IsHiddenFromBoot()
	if err != nil {
		return s, err
	}
	dataDir, _ := s.Etcd.start.DataDir() // if the settings do not show it, the inventory does
	s.AtBoot.LostData, err = inspect.WhyLostAtBoot(ctx, l.Host, s.Etcd.start, cmp.Or(dataDir.Value, l.Cluster.DataDir))
	return s, err
}

func readBootID(ctx context.Context, r conn.Reader) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second) // a host that goes down closes no connection
	defer cancel()
	text, err := r.ReadFile(ctx, conn.BootIDFile)
	id := strings.TrimSpace(string(text))
	if errors.Is(err, fs.ErrNotExist) || (err == nil && id == "") {
		return "", fmt.Errorf("%s has no boot ID in %s, so a reboot could not be verified", r.Name(), conn.BootIDFile)
	}
	return id, err
}

func planReboot(p engine.Planning, a rebootArgs, s rebootState) (engine.Planned, rebootResults) {
	planned := engine.Planned{Needed: true, Summary: "reboot", Action: engine.Action{Do: "reboot", Whom: p.Host}, Unknown: []string{"boot_id"}}
	switch {
	case !p.Observed:
		planned.Unknown = append(planned.Unknown, "unit", "version", "release")
		return planned, rebootResults{}
	case s.Unit == "":
		return planned, rebootResults{}
	}
	planned.Summary += ", which restarts " + s.Unit
	r := s.Etcd.Next.describe(p, a.asRestart(s.Unit), &planned)
	planned.Action.Do = strings.Replace(planned.Action.Do, "by a restart", "by a reboot", 1)
	return planned, rebootResults{Unit: s.Unit, Version: r.Version, Release: r.Release}
}

func guardReboot(host string, a rebootArgs, s rebootState, w *world.World) world.Verdict {
	if s.IsSelf {
		return world.Verdict{Checks: []world.Check{{
			ID: "other-machine", Text: "etcdplay runs on " + host + ", or in a container there, so the reboot would interrupt the run",
			Help: "run etcdplay on another machine",
		}}}
	}
	if s.Unit == "" {
		return world.Verdict{}
	}
	v := guardUnit(host, a.asRestart(s.Unit), s.Etcd, w)
	v.Checks = append(v.Checks, s.AtBoot.check(host, s.Unit, w)...)
	return s.process.guardStop(v, host, false)
}

func applyReboot(ctx context.Context, h engine.Hands, _ rebootArgs, s rebootState) (rebootResults, error) {
	res, err := h.Host.Run(ctx, conn.RebootCommand(s.Boot))
	switch {
	case errors.Is(err, conn.ErrOutcomeUnknown), errors.Is(err, conn.ErrUnreachable), err == nil && res.ExitCode > 128: // the shutdown came first
	case err != nil:
		return rebootResults{}, err
	case res.ExitCode != 0:
		return rebootResults{}, engine.Definite(fmt.Errorf("systemctl reboot exited with code %d: %s", res.ExitCode, strings.TrimSpace(string(res.Stderr))))
	}
	return awaitBoot(ctx, h.Look, s)
}

// awaitBoot waits until the host is in another boot than before.
func awaitBoot(ctx context.Context, l engine.Look, before rebootState) (rebootResults, error) {
	defer silence.NoteStart(l)
	l.Say("waiting until %s is back", l.Host.Name())
	var boot string
	err := engine.Poll(ctx, time.Second, func(ctx context.Context) (done bool, err error) {
		switch boot, err = readBootID(ctx, l.Host); {
		case err != nil:
			return false, fmt.Errorf("%s has not come back: %w", l.Host.Name(), err)
		case boot == before.Boot:
			return false, fmt.Errorf("%s has not gone down; if its reboot was cancelled, remove %s there", l.Host.Name(), conn.RebootMark)
		}
		return true, nil
	})
	return before.results(boot), err
}

func settleReboot(ctx context.Context, l engine.Look, _ rebootArgs, before rebootState) (engine.Settlement, rebootResults, error) {
	isUnderWay, err := pathstate.Exists(ctx, l.Host, conn.RebootMark) // before the ID, since a boot in between removes it
	if isUnderWay {
		r, err := awaitBoot(ctx, l, before)
		return engine.Done, r, err
	}
	if err != nil {
		return "", rebootResults{}, err
	}
	boot, err := readBootID(ctx, l.Host)
	return plans.Settlement(boot != before.Boot, false), before.results(boot), err
}

// verifyReboot waits for etcd. Early in a boot its unit is inactive, and it may fail until the network is up.
func verifyReboot(ctx context.Context, l engine.Look, a rebootArgs, r rebootResults) error {
	if r.Unit == "" {
		return nil
	}
	begun := time.Now()
	l.Say("waiting until %s is active", r.Unit)
	err := engine.Poll(ctx, steadyFor, func(ctx context.Context) (bool, error) {
		s, err := observeUnit(ctx, l, a.asRestart(r.Unit))
		switch {
		case err != nil || s.phase() == running:
			return err == nil, err
		case s.Active == "failed":
			return false, fmt.Errorf("%s has failed: %w", r.Unit, engine.ErrStop)
		}
		return false, fmt.Errorf("%s is %s", r.Unit, s.describe())
	})
	if err != nil {
		return notActiveError(ctx, l, r.Unit, begun.Add(-time.Minute), "", err)
	}
	return verifyUnit(ctx, l, a.asRestart(r.Unit), unitResults{})
}

func advanceReboot(host, address string, a rebootArgs, r rebootResults, w *world.World) {
	if r.Unit != "" || w.Cluster.OnHost(host) != nil {
		advanceUnit(host, address, a.asRestart(cmp.Or(r.Unit, w.Cluster.Unit)), unitResults{Version: r.Version}, w)
	}
}
