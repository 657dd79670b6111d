package certs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func switchType() *engine.Type {
	return engine.Define(engine.Spec[switchArgs, switchState, switchResults]{
		Name: "certificate_switch", Purpose: engine.SwitchesCertificates,
		Doc: "Activates the files of certificate_stage. A key and its certificates change in one step, so they match after a kill " +
			"or a power cut at any moment. The old files stay as FILE.before-RUN. etcd reads the new ones at its next handshake.",
		Example: `task "certificate_files" "found" {
  on_each = cluster.members
}

task "certificate_stage" "staged" {
  on_each      = cluster.members
  wanted       = task.found[target.name].wanted
  sign_command = "./sign.sh"
}

task "certificate_switch" "switched" {
  on_each = cluster.members
  wanted  = task.found[target.name].wanted
  files   = task.staged[target.name].files
}`,
		Effect: engine.Change, Where: engine.OnHost, KeepsMembers: true, Usual: engine.Usual{Seconds: 0.3},
		Check:   func(a switchArgs) error { return checkWanted(a.Wanted) },
		Observe: observeSwitch, Plan: planSwitchTask, Apply: applySwitch,
		Settle: func(ctx context.Context, l engine.Look, a switchArgs, _ switchState) (engine.Settlement, switchResults, error) {
			s, err := observeSwitch(ctx, l, a)
			return plans.Settlement(!s.IsDue, true), switchResults{Changed: true}, err
		},
		Verify: func(ctx context.Context, l engine.Look, a switchArgs, _ switchResults) error {
			s, err := observeSwitch(ctx, l, a)
			if err == nil && s.IsDue {
				err = fmt.Errorf("%s on %s have not been replaced", listNames(a.Files), l.Host.Name())
			}
			return err
		},
		Advance: func(host, _ string, a switchArgs, _ switchResults, w *world.World) {
			for _, file := range a.Files {
				w.Host(host).MarkPresent(file)
			}
		},
	})
}

type switchArgs struct {
	Wanted []wanted `play:"wanted,required" doc:"The same as for certificate_stage."`
	Files  []string `play:"files,required,abspath" doc:"The result of certificate_stage."`
	Back   bool     `play:"back" default:"false" doc:"Put back the files that this run has replaced, for a rescue. The new ones are then staged again. Files stay if a later run has replaced them, or has removed the CA of the old ones."`
}

type switchResults struct {
	Changed bool `play:"changed" doc:"Whether files were replaced."`
}

type switchState struct {
	IsDue bool `json:"is_due"`

	steps startfile.Steps
}

func observeSwitch(ctx context.Context, l engine.Look, a switchArgs) (s switchState, err error) {
	if len(a.Files) == 0 {
		return s, nil
	}
	for _, file := range a.Files { // readFiles would not notice that a plan stages them
		if _, err := l.Host.Stat(ctx, file+startfile.NewEnding); errors.Is(err, engine.ErrImagined) {
			return s, err
		}
	}
	groups, machine, err := readGroups(ctx, l.Host, a.Wanted)
	if err != nil {
		return s, err
	}
	keys := newKeyStore(l.Host, machine)
	for _, g := range groups {
		files := lists.Filter(g.files(), func(file string) bool { return slices.Contains(a.Files, file) })
		if files == nil {
			continue
		}
		seen, err := startfile.ReadForSwitch(ctx, l.Host, g.files(), l.RunID)
		if err != nil {
			return s, err
		}
		if a.Back {
			if outdated, err := isKeptOutdated(ctx, l, g.orders[0].file, seen); err != nil {
				return s, err
			} else if outdated {
				continue
			}
			s.steps = append(s.steps, planGroupBack(g, files, seen, l.RunID)...)
			continue
		}
		next, err := planGroup(ctx, keys, g, files, seen, l.RunID)
		if err != nil {
			return s, err
		}
		s.steps = append(s.steps, next...)
	}
	s.IsDue = s.steps != nil
	return s, nil
}

// planGroup returns the steps that are left for a group. It refuses staged files that do not fit together.
func planGroup(ctx context.Context, keys *keyStore, g *group, files []string, seen map[string]pki.File, run string) (startfile.Steps, error) {
	next := func(file string) string {
		if slices.Contains(files, file) && seen[file+startfile.NewEnding].Exists {
			return file + startfile.NewEnding
		}
		return file
	}
	for _, o := range g.orders {
		c, kept := seen[next(o.file)].Chain, seen[startfile.KeptName(o.file, run)]
		fits := c != nil && !c.Equal(kept.Chain)
		if fits {
			var err error
			if fits, err = keys.matches(ctx, next(g.keyFile), c[0]); err != nil {
				return nil, err
			}
		}
		if !fits {
			return nil, engine.Tag(fmt.Errorf("the staged files for %s on %s are gone, or do not belong together; start a new run after %s",
				o.file, keys.host.Name(), advice.Inline("abort", run)), engine.ErrNeedsAbort)
		}
	}
	if !slices.ContainsFunc(files, func(file string) bool { return next(file) != file || seen[file].IsLink }) {
		return nil, nil
	}
	return startfile.PlanSwitch(files, seen, run), nil
}

// planGroupBack returns the steps that bring back the kept files of a group. Until a switch has happened,
// it may have kept only some.
func planGroupBack(g *group, files []string, seen map[string]pki.File, run string) (s startfile.Steps) {
	file := g.orders[0].file
	if kept := seen[startfile.KeptName(file, run)]; kept.Exists && !kept.Chain.Equal(seen[file].Chain) {
		return startfile.PlanWayBack(files, seen, run)
	}
	if slices.ContainsFunc(files, func(file string) bool { return seen[file].IsLink }) {
		s.Settle(files, seen)
	}
	return s
}

func planSwitchTask(p engine.Planning, a switchArgs, s switchState) (engine.Planned, switchResults) {
	if p.Observed && !s.IsDue || !p.Unknown["files"] && len(a.Files) == 0 {
		return engine.Planned{Summary: "no file changes"}, switchResults{}
	}
	names := cmp.Or(listNames(a.Files), "certificates and keys")
	if a.Back {
		back := engine.Action{Do: "put back the old certificates on", Whom: p.Host}
		return engine.Planned{Needed: true, Summary: "put back the old " + names, Action: back, Unknown: []string{"changed"}}, switchResults{}
	}
	planned := engine.Planned{
		Needed: true, Summary: fmt.Sprintf("replace %s; any old files stay as %s", names, startfile.KeptName("FILE", p.RunID)),
		Action: engine.Action{Do: "install new certificates on", Whom: p.Host},
	}
	if p.Unknown["files"] {
		planned.Unknown = []string{"changed"}
	}
	return planned, switchResults{Changed: true}
}

func applySwitch(ctx context.Context, h engine.Hands, _ switchArgs, s switchState) (switchResults, error) {
	if !s.IsDue {
		return switchResults{}, nil
	}
	return switchResults{Changed: true}, s.steps.Run(ctx, h.Host)
}
