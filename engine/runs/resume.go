package runs

import (
	"context"
	"crypto/hmac"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Resume continues an interrupted or failed run. p is built again from r.Invocation, with
// r's inputs; env.Identity is set to r's. For a run that has succeeded, it does nothing and
// returns OK. Of a run that has ended, it only runs the after tasks that hooks have left.
func Resume(ctx context.Context, p *engine.Program, env Env, r *Record, opts ResumeOptions) Outcome {
	m, release, o := reopenRun(ctx, p, env, r, opts, "resume")
	defer release()
	if o != nil {
		return *o
	}
	if m.start.Action == next.OnlyHooks {
		return m.finishClosedRun(ctx, opts.Invocation.SkipHooks)
	}
	if m.start.Title != "" {
		m.warn(m.start.Warning())
	}
	if opts.Plan != nil {
		m.ahead.follow(opts.Plan, true)
	}
	m.losses = slices.Concat(m.state.Head.Losses, opts.Losses)
	return m.run(ctx)
}

// reopenRun opens the journal of an earlier process and checks that the run can be
// continued with this program. The outcome is not nil if there is nothing more to do. The
// caller always has to call release.
func reopenRun(ctx context.Context, p *engine.Program, env Env, r *Record, opts ResumeOptions, operation string) (m *runner, release func(), o *Outcome) {
	m = newRunner(p, env, opts.Stop, opts.Scrub)
	m.env.Identity, m.acceptDrift = r.Identity, opts.AcceptDrift
	m.aborting = operation == "abort"
	over := func(err error) *Outcome { return new(m.notBegun(err)) }
	if err := r.RefuseCopy(); err != nil && env.Fleet.Mirror == nil {
		return nil, func() {}, over(err)
	}
	lock, err := m.lockCluster(ctx, opts.StateDir, operation)
	if err != nil {
		return nil, func() {}, over(err)
	}
	m.openNotes(ctx, nil)
	m.dir = r.Dir
	j, payloads, repair, err := journal.Open(r.Dir)
	if err != nil {
		return nil, lock.Release, over(journalError(err, p.Cluster.Name, r))
	}
	release = func() {
		_ = j.Close() // every record is on disk already
		lock.Release()
	}
	m.journal, j.Mirror = j, env.Fleet.Mirror
	if m.state, err = history.Replay(payloads); err != nil {
		return nil, release, over(err)
	}
	if m.state.Head.ID == "" {
		return nil, release, over(outcome.Errorf(ErrInput, "the process of run %s died before it changed anything; run the playbook again", r.Identity.ID))
	}
	if end := m.state.End; end != nil && (operation != "resume" || len(m.state.Pairs.ListLeft()) == 0) {
		return nil, release, endedOutcome(r, end, over)
	}
	if err := m.checkNotes(ctx, r, opts.StateDir); err != nil {
		return nil, release, over(err)
	}
	if err := m.checkAssumedDone(); err != nil {
		return nil, release, over(err)
	}
	j.Reopen() // for hooks that are left
	if err := m.acceptChanges(opts.AcceptChanges); err != nil {
		return nil, release, over(err)
	}
	if repair != nil {
		m.emit(Event{Kind: Finding, Message: fmt.Sprintf("the run journal's last line was incomplete and was removed; the original file is kept as %s", repair.Copy)})
	}
	if err := m.recordStart(operation); err != nil {
		return nil, release, over(err)
	}
	if err := m.adoptDecisions(opts.Plan); err != nil {
		return nil, release, over(err)
	}
	if err := m.openHooks(opts.Invocation); err != nil {
		return nil, release, over(err)
	}
	if err := m.recordTimeouts(opts.Invocation); err != nil {
		return nil, release, over(err)
	}
	return m, release, nil
}

func journalError(err error, cluster string, r *Record) error {
	if errors.Is(err, journal.ErrLocked) {
		return &LockedError{Cluster: cluster, Holder: Holder{RunID: r.Identity.ID}}
	}
	return history.ExplainUnreadable(r.Dir, r.Identity.ID, err)
}

// endedOutcome returns the outcome of resuming or aborting a run that has ended.
func endedOutcome(r *Record, end *history.EndLine, over func(error) *Outcome) *Outcome {
	if end.State == RunOK {
		return &Outcome{RunID: r.Identity.ID, Status: OK, Outputs: r.Outputs, Exposed: r.Exposed}
	}
	return over(outcome.Errorf(ErrInput, "run %s has been aborted; start a new one", r.Identity.ID))
}

// acceptChanges returns an error if the playbook or the inputs have changed since the run
// was begun. With accept, a changed playbook or template is recorded as an override instead.
// A changed inventory is accepted: what matters of it is what finished tasks have used, which
// checkArguments compares.
func (r *runner) acceptChanges(accept bool) error {
	other, err := r.findChanges(accept)
	if err != nil || len(other) == 0 {
		return err
	}
	r.edits.Playbook = true
	return r.recordOverride("changes of " + prose.List(other))
}

// findChanges returns the names of what has changed since the run was begun. It returns an
// error for changes that are not accepted.
func (r *runner) findChanges(accept bool) ([]string, error) {
	h, p := r.state.Head, r.program
	var other []string
	r.edits.Inventory = h.Inventory != p.Inventory
	if r.state.End != nil || r.outside.TakenOverBy != nil {
		return nil, nil // only hooks are left
	}
	if h.Cluster != p.Cluster.Name {
		other = append(other, "the cluster")
	}
	names, err := r.changedInputs()
	if err != nil {
		return nil, err
	}
	other = append(other, names...)
	if len(other) > 0 {
		return nil, outcome.Errorf(ErrDrift, "%s changed since the run was started; start a new run", joinWithHave(other))
	}
	if h.Playbook.Digest != p.Digest {
		other = append(other, "the playbook")
	}
	if !maps.Equal(h.Templates, p.Templates) {
		other = append(other, "a template")
	}
	if len(other) == 0 {
		return nil, nil
	}
	if !accept {
		return nil, outcome.Errorf(ErrDrift, "%s changed since the run was started. To continue with the changed files, add --accept-changes; "+
			"tasks that have already run must be unchanged. The run's directory has a copy of the old files", joinWithHave(other))
	}
	if err := r.checkDoneTasks(p, ""); err != nil {
		return nil, err
	}
	return other, nil
}

func joinWithHave(names []string) string {
	if len(names) > 1 {
		return prose.List(names) + " have"
	}
	return names[0] + " has"
}

func (r *runner) changedInputs() ([]string, error) {
	before := map[string]history.InputLine{}
	for _, l := range r.state.Head.Inputs {
		before[l.Name] = l
	}
	var other []string
	for _, in := range r.program.Inputs {
		l, ok := before[in.Name]
		delete(before, in.Name)
		if ok && isGivenTimeout(in) {
			continue
		}
		wasDeclared := ok
		if ok && l.Sensitive {
			seal, err := history.SealValue(r.state.Head.Key, in.Value)
			if err != nil {
				return nil, err
			}
			ok = r.state.Head.Mirrored || hmac.Equal(seal, l.HMAC)
		} else if ok {
			v, err := l.Value.Decode()
			if err != nil {
				return nil, outcome.Errorf(ErrState, "variable %s: %w", in.Name, err)
			}
			plain, _ := in.Value.UnmarkDeep()
			ok = history.NameHosts(plain).RawEquals(history.NameHosts(v))
		}
		if !ok && l.Sensitive && l.Source == "--var" && in.Source != l.Source {
			return nil, outcome.Errorf(ErrDrift, "the value of variable %s contains a secret, so it was not recorded; pass it again with `--var %[1]s=...`", in.Name)
		}
		if !ok && wasDeclared && in.IsTimeout {
			return nil, outcome.Errorf(ErrDrift, "variable %s has changed since the run was started; to continue with another timeout, pass it with `--var %[1]s=...`", in.Name)
		}
		if !ok {
			other = append(other, "variable "+in.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		other = append(other, "variable "+name)
	}
	return other, nil
}

// checkDoneTasks compares the tasks in the journal, in the order in which they ended, with
// those of the program p: up to the last of them, both must have the same tasks in the same
// order. prefix is that of the program's addresses.
func (r *runner) checkDoneTasks(p *engine.Program, prefix string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, aside := map[string]int{}, map[string]bool{}
	known := map[string]bool{} // the tasks that the run has passed
	var names []string
	for i, ph := range p.Phases {
		recorded := r.state.Phases[history.PhaseKey(prefix, i)]
		staysSkipped := recorded.State == history.PhaseSkipped && recorded.Name == ph.Name && ph.When != nil
		for _, t := range ph.Tasks {
			name := prefix + "task." + t.Name
			hadNoRounds := r.state.HadNoRounds(name) && t.Looping()
			beginsAgain := slices.Contains(recorded.Tasks, name)
			known[name] = staysSkipped || hadNoRounds || beginsAgain || r.state.IsOutOfOrder(name)
			at[name] = len(names)
			names = append(names, name)
			if l, ok := r.state.Done[name]; ok && l.Type != t.Type.Name {
				return outcome.Errorf(ErrDrift, "%s is finished, and its type was %s", name, l.Type)
			}
		}
		for _, t := range slices.Concat(ph.Rescue, ph.Always) {
			aside[prefix+"task."+t.Name] = true
		}
	}
	last, latest := -1, -1
	check := func(address string, place engine.Place) error {
		rest, inside := strings.CutPrefix(address, prefix)
		base := prefix + rest
		if end := strings.IndexAny(rest, "[/"); end >= 0 {
			base = prefix + rest[:end]
		}
		i, ok := at[base]
		switch {
		case !inside || IsHook(rest) || aside[base]:
			return nil
		case !ok && place != engine.InPhase:
			return nil
		case !ok:
			return outcome.Errorf(ErrDrift, "%s was started, and the playbook no longer has it", base)
		case r.state.IsOutOfOrder(base):
			return nil
		case i < latest:
			return outcome.Errorf(ErrDrift, "%s was run after %s, and in the changed playbook it comes before it", base, names[latest])
		}
		known[base], last, latest = true, max(last, i), i
		return nil
	}
	for _, address := range r.state.Order {
		if err := check(address, r.state.Done[address].Place); err != nil {
			return err
		}
	}
	for _, address := range slices.Sorted(maps.Keys(r.state.Open)) {
		latest = -1
		if err := check(address, r.state.Open[address].Place); err != nil {
			return err
		}
	}
	for i := 0; i <= last; i++ {
		if !known[names[i]] && !r.state.IsLost(names[i]) {
			return outcome.Errorf(ErrDrift, "%s is new, and comes before a task that was already started", names[i])
		}
	}
	return nil
}
