// Package upgrade has the task type that looks on a member's host for what is known to break
// an upgrade of etcd: data of API 2, member lists that disagree, settings that a later release
// does not know, too little space. It changes nothing, and etcd keeps running. It must not know
// how an upgrade is done. Begin reading at observeCheck.
package upgrade

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type { return []*engine.Type{Check()} }

// Check looks for what would break an upgrade of the member on a host.
func Check() *engine.Type {
	return engine.Define(engine.Spec[checkArgs, findings, checkResults]{
		Name: "etcd_upgrade_check", Purpose: engine.ChecksUpgrade,
		Doc: "Looks on the host of a running member for what is known to break an upgrade: v2 API data, members and learners that its two " +
			"member lists disagree on, settings that a later version does not know, too little free space, and a tool that runs etcd itself. " +
			"What it finds is a result, not an error.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Volatile: true, Usual: engine.Usual{Seconds: 0.7, PerGiB: 2},
		Check:   func(a checkArgs) error { _, err := a.way(); return err },
		Observe: observeCheck, Report: reportCheck, Plan: planCheck,
	})
}

type checkArgs struct {
	Path    []string         `play:"path,required" doc:"The versions that the member will go through, in order, as etcd::upgrade_path returns them."`
	Member  string           `play:"member,required,member" doc:"The ID of the member on this host, hex."`
	Members []examine.Member `play:"members,required" doc:"The members of the cluster, as etcd_members returns them."`
}

type checkResults struct {
	Problems  []string `play:"problems" doc:"What has to be fixed before the upgrade, because it would fail or lose data. Each names what was found, where, and the fix."`
	ClearLog  bool     `play:"clear_log" doc:"Whether the member's WAL has something that etcd refuses at its start with a later version, and that is gone with the next raft snapshot. To have one taken, restart the member with --snapshot-count=1. etcd up to 3.5 writes such entries at each start, so ask again before each step, with only its version as path."`
	Notes     []string `play:"notes" doc:"What was found that the upgrade fixes by itself."`
	Warnings  []string `play:"warnings" doc:"What the operator has to take care of during the upgrade."`
	Downgrade string   `play:"downgrade" doc:"The target of the downgrade that is under way, such as 3.5.0; empty if there is none. etcd finishes it some seconds after the last member has changed."`
}

// findings is what was found on a host.
type findings struct{ checkResults }

func (f *findings) addProblem(format string, args ...any) {
	f.Problems = append(f.Problems, fmt.Sprintf(format, args...))
}

func (f *findings) addNote(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

func reportCheck(_ checkArgs, f findings) checkResults { return f.checkResults }

func planCheck(p engine.Planning, a checkArgs, f findings) (engine.Planned, checkResults) {
	way := strings.Join(a.Path, ", then ")
	switch {
	case p.Unknown["path"] || p.Unknown["member"] || p.Unknown["members"] || !p.Observed:
		return engine.Planned{Summary: "what would break the upgrade of this member"}, checkResults{}
	case len(a.Path) == 0:
		return engine.Planned{Summary: "nothing to upgrade"}, f.checkResults
	case len(f.Problems)+len(f.Notes)+len(f.Warnings) > 0:
		planned := engine.Planned{Summary: fmt.Sprintf("problems: %d, cured by the upgrade: %d", len(f.Problems), len(f.Notes)), Evidence: true}
		plans.AddDetails(&planned, "problem", f.Problems)
		plans.AddDetails(&planned, "warning", f.Warnings)
		plans.AddDetails(&planned, "cured", f.Notes)
		return planned, f.checkResults
	}
	return engine.Planned{Summary: "nothing prevents the upgrade to " + way}, f.checkResults
}
