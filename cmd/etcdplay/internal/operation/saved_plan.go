package operation

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// A saved plan is carried out as it is, or not at all: `run FILE` reads playbook, inventory and
// values again, makes the plan anew with the same identity, and compares both. Nothing is changed
// before, and no option accepts a difference.

// ReadPlan reads a saved plan. It returns nil if path is no such file, but perhaps a playbook.
func ReadPlan(path string) (*planfile.File, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	data, err := site.ReadInput(input.Plan, path)
	if err != nil || !planfile.IsPlan(data) {
		return nil, err
	}
	if IsFleetPlan(data) {
		return nil, exit.Usagef("To run it: "+advice.Command("fleet", "run", path), "%s is the plan of a fleet run.", path)
	}
	f, err := planfile.Read(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

// openSavedPlan prepares to carry out a saved plan, or to check whether it still holds. It returns
// the plan's playbook, inventory and values.
func (op *Operation) openSavedPlan(s *site.Site) (Source, error) {
	t := op.Target
	if op.AcceptDrift {
		return Source{}, exit.Usagef("If something has changed on purpose, make a new plan.", "--accept-drift cannot be used with a saved plan, which is run exactly as saved or not at all.")
	}
	if op.SkipHooks && !op.Saved.Plan.Invocation.SkipHooks {
		return Source{}, exit.Usagef("Make a new plan with --skip-hooks.", "--skip-hooks cannot be added to a saved plan, which is run exactly as saved or not at all.")
	}
	if err := RefuseSecondRun(s, op.Saved); err != nil {
		return Source{}, err
	}
	saved := &op.Saved.Plan
	if t.Cluster != "" && t.Cluster != saved.Cluster.Name {
		return Source{}, exit.Usagef("", "The plan is for cluster %s, not for %s.", saved.Cluster.Name, t.Cluster)
	}
	if op.Job == nil { // which brings its files along
		if err := enterFolder(s, saved.Invocation, &t); err != nil {
			return Source{}, err
		}
	}
	t.Cluster, t.Inventory = saved.Cluster.Name, cmp.Or(t.Inventory, saved.Invocation.Inventory)
	t.VarsFiles = slices.Concat(saved.Invocation.VarsFiles, t.VarsFiles)
	for _, v := range saved.Invocation.Vars {
		name, _, _ := strings.Cut(v, "=")
		if !slices.ContainsFunc(t.Vars, func(given string) bool { return strings.HasPrefix(given, name+"=") }) {
			t.Vars = append(t.Vars, v) // another value is refused with both sides shown
		}
	}
	return Source{Playbook: saved.Invocation.Playbook, Target: t, id: saved.Identity(), saved: saved, skipsHooks: saved.Invocation.SkipHooks}, nil
}

// enterFolder changes to the folder in which the plan was made, unless the files that it names are
// here. Files that were given now are named from there.
func enterFolder(s *site.Site, inv runs.Invocation, t *site.Target) error {
	files := slices.Clone(inv.VarsFiles)
	if t.Inventory == "" {
		files = append(files, inv.Inventory)
	}
	if strings.HasSuffix(inv.Playbook, ".hcl") { // else it comes with the program
		files = append(files, inv.Playbook)
	}
	missing := func(dir string) int {
		return slices.IndexFunc(files, func(path string) bool {
			_, err := os.Stat(site.Locate(dir, path))
			return err != nil
		})
	}
	here := missing(".")
	if here < 0 {
		return nil
	}
	if missing(inv.Dir) >= 0 {
		return engine.Tag(fmt.Errorf("the plan needs the file %s, which is neither in this directory nor in %s, where the plan was made. "+
			"Change to the directory that has it, or pass another inventory with --inventory FILE", files[here], inv.Dir), runs.ErrInput)
	}
	given := []*string{&t.Inventory}
	for i := range t.VarsFiles {
		given = append(given, &t.VarsFiles[i])
	}
	return engine.Tag(cmp.Or(site.MakeAbsolute(given...), s.Enter(inv.Dir)), runs.ErrInput)
}

// RefuseSecondRun returns an error if the plan was carried out, as far as this machine knows.
func RefuseSecondRun(s *site.Site, f *planfile.File) error {
	id := f.Plan.Run.ID
	r, err := s.OpenRun(id)
	switch {
	case errors.Is(err, runs.ErrInput), errors.Is(err, fs.ErrNotExist), err == nil && (r.Identity.ID != id || r.State == runs.RunNotBegun):
		if state, err := s.StateDir(); err == nil && retention.MayBePurged(state, id) {
			return exit.Refusef("this plan may already have been run: the run records from that time were purged. Make a new plan")
		}
		return nil
	}
	if err != nil {
		return err
	}
	next := "make a new plan to do it again"
	switch {
	case r.State == runs.RunOK, r.State == runs.RunAborted, r.TakenOverBy != nil:
	case r.State == runs.RunGoing:
		next = "it is running now"
	default:
		next = fmt.Sprintf("to continue it: %s; to clean up and close it: %s", advice.Inline("resume", id), advice.Inline("abort", id))
	}
	return exit.Refusef("this plan has already been run: run %s started at %s, and its state is %s. A plan can be run only once; %s",
		id, report.Time(r.Started), r.State, next)
}

// refuseDifferences returns an error if the saved plan that is to be carried out no longer holds.
func refuseDifferences(saved *planfile.Plan, ds []planfile.Difference) error {
	if len(ds) == 0 {
		return nil
	}
	if v := site.Version(); saved.Etcdplay != v { // it may be the reason of the others
		ds = append(ds, planfile.Difference{What: "version of etcdplay", Then: saved.Etcdplay, Now: v})
	}
	text := fmt.Sprintf("the plan is no longer valid. Nothing was changed. If the differences are expected, make a new plan: `%s -o FILE`", planCommand(saved.Invocation))
	return &exit.RefusedError{Text: text, Differences: ds, Run: saved.Run.ID}
}

// refuseOtherValues returns an error if playbook, inventory or values are no longer those of the
// saved plan. No host has to be contacted for that.
func (op *Operation) refuseOtherValues() error {
	saved := op.Saved
	program := op.Program
	if read := saved.Plan.Invocation; len(read.Installations)+len(read.ListenURLs) > 0 { // a variable that names a host has what was read there
		inv := op.Bound.Complete(program.Cluster.Name, read.Installations).WithListenURLs(read.ListenURLs)
		// With errors, the values differ anyway.
		if full, ds := op.playbook.Bind(inv, op.values, op.Identity); !ds.HasErrors() {
			program = full
		}
	}
	now, err := op.savePlan("", &runs.Plan{Program: program, Identity: saved.Plan.Identity()}, nil)
	if err != nil {
		return err
	}
	return refuseDifferences(&saved.Plan, planfile.CompareSources(&saved.Plan, &now.Plan))
}

// savePlan returns the saved form of a plan.
func (op *Operation) savePlan(state string, plan *runs.Plan, expect func(*runs.Entry) *planfile.Expected) (*planfile.File, error) {
	return planfile.New(plan, planfile.Origin{
		Invocation: op.Invocation, StateDir: state, Version: site.Version(), Made: time.Now(), Scrub: op.Scrub, Expect: expect,
	})
}
