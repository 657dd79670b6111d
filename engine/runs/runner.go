package runs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/hooks"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/internal/runnote"
	"github.com/etcdplay/etcdplay/engine/internal/watch"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// runner is the part of a run that this process carries out. The fields below mu are shared
// by the rounds of a parallel task.
type runner struct {
	env           Env
	program       *engine.Program
	planned       map[string]*Entry // the plan that was shown; nil if none was
	silentHosts   []string          // for which that plan has waited in vain
	dir           string            // of the run
	acceptDrift   bool
	aborting      bool
	identities    []map[string]cty.Value // see noteIdentity
	edits         next.Edits
	ahead         lookAhead
	stop          <-chan struct{}
	scrub         *Scrubber
	by            string // who runs this process
	began         time.Time
	outside       next.Others
	start         next.Decision // of a resume or an abort
	despiteEnd    answeredOnce  // see confirmDespiteEnd
	losses        []engine.Loss // that the operator has to confirm before the first task
	hooks         *hooks.Runner
	hookRounds    roundGroups
	notes         *runnote.Keeper
	confirming    sync.Mutex   // the rounds of a parallel task ask about a loss only once
	declined      declinedLoss // guarded by confirming
	lossQuestions atomic.Int32 // how many were asked; each makes earlier observations out of date
	first         sync.Map     // by address, the *observe.Observation that was begun before its task; nil once the task has begun

	assumed sync.Map // the addresses for which Env.AssumeDone has been used
	answers []string // the flags that repeat the operator's decisions on commands and results; guarded by confirming

	mu        sync.Mutex
	journal   *journal.Journal
	state     *history.State // of all lines in the journal; only recordLocked changes it
	world     *world.World   // the model, on which guards decide
	watch     *watch.Watch
	quiet     time.Time // see engine.Look
	seenWake  int       // how often the process had been suspended before the last survey
	opaque    bool      // a task has run a command, which may have changed anything
	sent      bool      // an intent was written by this process
	triedOpen []string  // open tasks of earlier processes that this one has come to

	results  map[string]cty.Value // by address, as this process knows them: with secrets, and unknown where lost
	outdated []string             // see noteOutdated

	phaseOf map[string]*runPhase // by address, of the rounds that this process has come to

	postponed []func(context.Context) // see engine.Hands.Afterwards

	suspensions suspensions
	compared    sync.Once
	isDown      bool  // see Failure.IsDown
	settling    bool  // an earlier process left something open
	drift       error // of sameMembers
}

// record writes a line, on disk when it returns. Its error ends the run.
func (r *runner) record(line any) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recordLocked(line)
}

func (r *runner) recordLocked(line any) error {
	payload, err := json.Marshal(line) // only once, since a checksum gets a new salt each time
	if err != nil {
		return engine.Tag(err, ErrState)
	}
	if err := r.journal.Append(json.RawMessage(payload)); err != nil {
		return engine.Tag(err, ErrState)
	}
	return engine.Tag(r.state.AddLine(payload), ErrState)
}

// readState returns what read finds in the state, to which other rounds may add lines at any time.
func readState[T any](r *runner, read func(*history.State) T) T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return read(r.state)
}

// emit sends an event, without secrets.
func (r *runner) emit(e Event) {
	if r.env.Emit == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Time, e.RunID = r.env.now(), r.env.Identity.ID
	e.Message = r.scrub.String(e.Message)
	e.Outputs = redact.MaskOutputs(r.scrub, e.Outputs)
	e.Diagnostics = scrubDiagnostics(r.scrub, e.Diagnostics)
	r.env.Emit(e)
}

// warn reports a finding that does not stop the run.
func (r *runner) warn(d engine.Diagnostic) {
	r.emit(Event{Kind: Finding, Message: d.Summary, Diagnostics: engine.Diagnostics{d}})
}

// say reports a fact that concerns no task.
func (r *runner) say(text string) { r.emit(Event{Kind: Finding, Message: text}) }

func (r *runner) now() time.Time { return r.env.now() }

func (env Env) now() time.Time {
	if env.Now == nil {
		return time.Now()
	}
	return env.Now()
}

// scrubDiagnostics returns ds without secrets in their texts.
func scrubDiagnostics(s *Scrubber, ds engine.Diagnostics) engine.Diagnostics {
	var out engine.Diagnostics
	for _, d := range ds {
		d.Summary, d.Detail = s.String(d.Summary), s.String(d.Detail)
		d.Notes = lists.Map(d.Notes, s.String)
		out = append(out, d)
	}
	return out
}

// recordStart records that this process works on the run from now on.
func (r *runner) recordStart(operation string) error {
	return r.record(history.IncarnationLine{
		T: "incarnation", N: r.state.ProcessCount + 1, Operation: operation, PID: os.Getpid(),
		User: r.by, At: r.env.now(), RecordsReadings: true,
	})
}

// run runs all phases, records how that ended, and reports it.
func (r *runner) run(ctx context.Context) Outcome {
	defer r.suspensions.startWatching()()
	r.emit(Event{Kind: RunStart, Message: r.program.Name})
	w := runWalk{runner: r, program: r.program}
	s := evaluate.NewScope(r.env.Identity)
	for _, loss := range r.losses {
		if err := r.confirmLoss(ctx, loss); err != nil {
			return r.finish(nil, err)
		}
	}
	if !r.state.IsResumed() { // else open tasks are settled before any host is taken over
		r.env.access().Preconnect(ctx, r.program)
		ahead, cancel := context.WithCancel(ctx)
		defer cancel()
		r.prefetchFirstReads(ahead)
	}
	err := r.surveyAtStart(ctx)
	if err == nil {
		err = r.finishDiscard(ctx)
	}
	if err == nil {
		end := r.watchQuorum(ctx)
		if err = w.runPhases(ctx, s); err == nil {
			r.awaitServers(ctx, r.listChangedHosts)
		}
		err = cmp.Or(err, r.endHooks(ctx, err))
		end()
		r.runPostponed(ctx)
		if err != nil {
			err = cmp.Or(r.discardAtStop(ctx, err), err)
		}
	}
	var outs []PlannedOutput
	if err == nil {
		err = r.sameMembers(ctx)
	}
	if err == nil {
		r.takeOverWithoutChange(ctx)
		r.endNote(ctx, string(RunOK)) // before the lock is released, or the run would look abandoned
		// Nothing is changed from now on, so others may work on the cluster while this run is recorded
		// as ended.
		var releasing sync.WaitGroup
		releasing.Go(func() { lease.Release(r.env.Lease) })
		defer releasing.Wait()
		outs, err = w.evalOutputs(s)
	}
	if ctx.Err() == nil && err == nil {
		r.surveySince(ctx, r.quietSince(), engine.SkipSilent)
	}
	if err != nil {
		r.endNoteAfterFailure(ctx)
	}
	r.isDown = err != nil && r.isLeftDown(ctx)
	return r.finish(outs, err)
}

// finish records and reports that the run has ended or stopped.
func (r *runner) finish(outs []PlannedOutput, err error) Outcome {
	err = r.preferLostLease(err)
	if merr := r.recordContacts(); err == nil || errors.Is(merr, ErrState) {
		err = merr
	}
	now := r.env.now()
	exposed := r.watch.Exposure.End(now)
	noQuorum := r.state.Outage + r.watch.Exposure.Outage.End(now)
	o := Outcome{RunID: r.env.Identity.ID, Exposed: r.state.Exposed + exposed, sent: r.sent}
	if err == nil {
		o.Outputs = map[string]cty.Value{}
		for _, out := range outs {
			o.Outputs[out.Name] = redact.Readable(out.Value)
		}
		err = r.recordEnd(RunOK, o.Outputs, exposed, now)
	} else if !errors.Is(err, ErrState) {
		err = cmp.Or(r.recordStop(err, exposed, now), err)
	}
	o.Status, o.Err, o.LeftHooks = outcome.StatusOf(err), err, r.hooks.Report(errors.Is(err, ErrUnknownEffect), err == nil)
	if err == nil {
		r.reportParked()
	}
	r.warnOfDueCleanup(err)
	if err != nil {
		o.Failure = r.newFailure(err)
	} else if len(outs) > 0 {
		r.emit(Event{Kind: OutputsKnown, Outputs: outs})
	}
	verifyState(r)
	r.emit(Event{
		Kind: Summary, Status: o.Status, Elapsed: now.Sub(r.began), Exposed: o.Exposed, NoQuorum: noQuorum, Blind: r.watch.Exposure.Blind, Outputs: outs,
		After: r.watch.Exposure.BudgetIfRestored(), Failure: o.Failure, Diagnostics: driftFindings(err), CarryOver: r.listCarryOver(),
	})
	return o
}

// recordEnd closes the run for good.
func (r *runner) recordEnd(state RunState, outputs map[string]cty.Value, exposed time.Duration, now time.Time) error {
	line := history.EndLine{T: "end", State: state, Exposed: exposed, Outage: r.watch.Exposure.Outage.End(now), At: now}
	if outputs != nil {
		v, err := journal.Encode(redact.MarkOutput(r.scrub, cty.ObjectVal(outputs)))
		if err != nil {
			return err
		}
		line.Outputs = &v
	}
	killPoint("end before")
	tearPoint("end torn", func() { _ = r.journal.Tear(line) })
	if err := r.record(line); err != nil {
		return err
	}
	killPoint("end after")
	return nil
}

func (r *runner) recordStop(err error, exposed time.Duration, now time.Time) error {
	line := history.StopLine{
		T: "stop", Status: outcome.StatusOf(err), Message: r.scrub.String(prose.OneLine(err.Error())), Exposed: exposed, Outage: r.watch.Exposure.Outage.End(now), At: now,
		Exit: Outcome{Err: err, sent: r.sent}.ExitCode(), NeedsAbort: r.needsAbort(err),
	}
	if te, ok := errors.AsType[*taskError](err); ok {
		line.Task, line.Host, line.Message = te.address, te.host, r.scrub.String(te.cause())
	}
	return r.record(line)
}

// recordContacts records what was learnt about machines since its last call. It refuses a
// host whose key differs from the one that an earlier process of this run saw, whatever
// known_hosts says.
func (r *runner) recordContacts() error {
	if r.env.Contacts == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	learnt := r.env.Contacts()
	if len(learnt) == 0 {
		return nil
	}
	for _, c := range learnt {
		before := r.state.Contacts[cmp.Or(c.Host, c.Address)]
		if before.Key != "" && c.Key != "" && c.Address == before.Address && c.Key != before.Key {
			return fmt.Errorf("%w: the host key of %s has changed during this run: it is %s and was %s; another machine may have its address",
				conn.ErrRefused, c.Address, c.Key, before.Key)
		}
	}
	return r.recordLocked(history.ContactsLine{T: "contacts", Contacts: learnt, At: r.env.now()})
}
