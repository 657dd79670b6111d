package systemd

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func (a unitArgs) reloads() bool { return a.State == "reloaded" }

// withoutReload returns the arguments for the state that the task leaves: a reloaded unit is started.
func (a unitArgs) withoutReload() unitArgs {
	if a.reloads() {
		a.State = "started"
	}
	return a
}

// refuseReload refuses to reload a member. etcd has no reload, and the usual ExecReload= sends SIGHUP, which would end etcd
// without a check of the quorum.
func (a unitArgs) refuseReload(c engine.Cluster) error {
	isEtcd := a.Unit == c.Unit || !etcdunit.TraitsOf(a.Unit).IsUnit
	if !a.reloads() || a.Unit == "" || !isEtcd {
		return nil
	}
	return errReloadsEtcd(a.Unit)
}

func errReloadsEtcd(unit string) error {
	return engine.Definite(fmt.Errorf(`%s runs etcd, which cannot reload its settings. Name another unit, write state = "restarted", or run %s`,
		unit, advice.Inline("run", "rolling-restart")))
}

func applyReload(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitResults, error) {
	if s.phase() != running {
		r, err := applyUnit(ctx, h, a.withoutReload(), s)
		r.Changed = true
		return r, err
	}
	member, err := h.Host.Unit(ctx, h.Cluster.Unit)
	isAlias := err == nil && s.PID != 0 && member.MainPID == s.PID // such as Debian's etcd2.service
	if isAlias {
		return unitResults{}, errReloadsEtcd(a.Unit)
	}
	res, err := h.Host.Run(ctx, conn.Command{Argv: []string{"systemctl", "--no-ask-password", "reload", "--", a.Unit}})
	if err != nil {
		return unitResults{}, err
	}
	if res.ExitCode != 0 {
		return unitResults{}, engine.Definite(fmt.Errorf("systemctl reload %s exited with code %d: %s", a.Unit, res.ExitCode, prose.OneLine(string(res.Stderr))))
	}
	now, err := observeUnit(ctx, h.Look, a)
	return now.results(true), err
}
