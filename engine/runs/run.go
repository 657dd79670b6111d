// Package runs carries out, resumes and aborts runs of a playbook. It knows in which order tasks are run, what is
// written to the journal before and after each change, and how an interrupted run continues. It must not know what
// any task type does: package engine has the contract with them. It is also the public way to plans, events and
// recorded runs, which the packages below engine/internal implement.
//
// Begin reading with Run and runPhase.runTask for a run, with MakePlan for a plan, and with
// Resume and the comment in reconcile.go for what makes it safe to continue.
//
// Built with the tag faultinject, a run counts the points at which its process may die, and
// kills itself at the one that ETCDPLAY_KILL_AT names; fault_on.go lists them. No other
// build can do that.
package runs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Run carries out p. plan is the one that was shown to the operator: if a value that was
// known in it has changed, the run stops before that task changes anything, unless
// opts.AcceptDrift is set. With a nil plan nothing is compared.
func Run(ctx context.Context, p *engine.Program, env Env, plan *Plan, opts RunOptions) Outcome {
	r := newRunner(p, env, opts.Stop, opts.Scrub)
	r.acceptDrift, r.ahead.isClear = opts.AcceptDrift, true
	if plan != nil {
		r.ahead.follow(plan, false)
		r.losses = plan.Losses
		r.silentHosts = listSilentHosts(plan)
		r.planned = map[string]*Entry{}
		for i := range plan.Entries {
			r.planned[plan.Entries[i].Address] = &plan.Entries[i]
		}
	}
	release, err := r.createRun(ctx, plan, opts)
	defer release()
	if err != nil {
		return r.notBegun(err)
	}
	return r.run(ctx)
}

// createRun creates the run's folder and the first lines of its journal. The caller always
// has to call release.
func (r *runner) createRun(ctx context.Context, plan *Plan, opts RunOptions) (release func(), err error) {
	p, id := r.program, r.env.Identity
	lock, err := r.lockCluster(ctx, opts.StateDir, "run")
	if err != nil {
		return func() {}, err
	}
	r.openNotes(ctx, plan)
	if err := r.checkTakeovers(opts.TakesOver); err != nil {
		return lock.Release, err
	}
	if len(opts.Approvals) > 0 {
		if err := r.refuseSecondUse(ctx); err != nil {
			return lock.Release, err
		}
	}
	dir := Folder(opts.StateDir, id.ID)
	began, err := r.placeInHistory(opts.StateDir)
	if err != nil {
		return lock.Release, err
	}
	killPoint("begin before")
	r.dir = dir
	r.journal, err = journal.Create(dir)
	if errors.Is(err, fs.ErrExist) && history.HasNoRecord(dir) { // a saved plan may be tried again
		if err = os.RemoveAll(dir); err == nil {
			r.journal, err = journal.Create(dir)
		}
	}
	if err != nil {
		return lock.Release, engine.Tag(err, ErrState)
	}
	release = func() {
		_ = r.journal.Close() // every record is on disk already
		lock.Release()
	}
	inv := opts.Invocation
	inv.Vars = lists.Map(inv.Vars, r.scrub.String)
	head, err := history.NewRunLine(p, id, inv)
	if err != nil {
		return release, err
	}
	head.PlanHash, head.Approvals = opts.PlanHash, opts.Approvals
	head.ConfirmsLosses, head.Losses = true, r.losses
	if plan != nil {
		head.RemovesAsFailed = listRemovedAsFailed(plan)
	}
	head.TakesOver = opts.TakesOver
	r.journal.Mirror = r.env.Fleet.Mirror
	if head.Fleet, head.Mirrored = r.env.Fleet.ID, r.env.Fleet.Mirror != nil; head.Mirrored {
		for i := range head.Inputs {
			head.Inputs[i].HMAC = nil // with the key beside it, readers of the store could try passwords
		}
	}
	if err := history.WriteCopies(dir, opts.Copies, map[string][]byte{history.PlanName: opts.PlanFile, history.BeganName: []byte(began)}); err != nil {
		return release, engine.Tag(err, ErrState)
	}
	tearPoint("begin torn", func() { _ = r.journal.Tear(head) })
	if err := r.record(head); err != nil {
		return release, err
	}
	killPoint("begin after")
	if err := r.recordStart("run"); err != nil {
		return release, err
	}
	if err := r.adoptDecisions(plan); err != nil {
		return release, err
	}
	if err := r.openHooks(inv); err != nil {
		return release, err
	}
	if len(opts.Approvals) > 0 {
		r.noteUse(ctx)
	}
	if r.acceptDrift {
		return release, r.recordOverride("differences between plan and run")
	}
	return release, nil
}

// placeInHistory returns the content of the run's file history.BeganName, "" if it needs none, and has
// earlier runs give up their reserve.
func (r *runner) placeInHistory(stateDir string) (began string, err error) {
	if r.env.Fleet.ID != "" {
		return "", nil // its ID is new, and a thousand runs must not each list all others
	}
	ids, newest, err := history.OrderedRuns(stateDir)
	go func() { // the run does not wait for it, and the next one goes on with it
		for _, past := range ids {
			journal.GiveUpSpace(Folder(stateDir, past))
		}
	}()
	if second, _, _ := strings.Cut(r.env.Identity.ID, "-"); second < newest {
		began = max(newest, r.began.UTC().Format(engine.IDTime))
	}
	return began, err
}

func newRunner(p *engine.Program, env Env, stop <-chan struct{}, scrub *Scrubber) *runner {
	if scrub == nil {
		scrub = &Scrubber{}
	}
	redact.AddProgram(scrub, p)
	for _, h := range p.Hooks {
		for _, in := range h.Inputs {
			scrub.AddValue(in.Value)
		}
	}
	env.decisions = &engine.Decisions{}
	r := &runner{
		env: env, program: p, by: cmp.Or(env.Operator, env.Identity.User), stop: stop, scrub: scrub, state: history.NewState(), began: env.now(),
		world: &world.World{Hosts: map[string]*world.Host{}}, phaseOf: map[string]*runPhase{},
	}
	r.watch = r.newWatch()
	return r
}

// lockCluster excludes other engines from the cluster until the lock is released.
func (r *runner) lockCluster(ctx context.Context, stateDir, operation string) (*lease.Lock, error) {
	machine, _ := os.Hostname() // without it the other fields are enough
	return lease.Take(ctx, r.env.Lease, lease.Request{
		Program: r.program, Identity: r.env.Identity, StateDir: stateDir, Stop: r.stop, Silent: r.silentHosts,
		Holder: Holder{RunID: r.env.Identity.ID, Operation: operation, User: r.by, PID: os.Getpid(), Machine: machine, Since: r.env.now()},
		Say:    r.say,
	})
}

func (r *runner) recordOverride(text string) error {
	return r.record(history.OverrideLine{T: "override", Text: text, By: r.by, At: r.env.now()})
}

// FindWorking returns the process of another run that works on the cluster of p now; nil if none is
// known. It reads the locks in env.StateDir and, unless env.Lease is nil, at the claims on the
// hosts. It takes neither. If it finds a claim, it waits up to ten seconds for a sign of life.
func FindWorking(ctx context.Context, p *engine.Program, env Env) *Holder {
	return lease.FindHolder(ctx, env.Lease, p, env.Identity, env.StateDir)
}
