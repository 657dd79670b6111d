// Package planner finds out what a run would do. It knows the order of tasks, and answers them from the live hosts
// until the first change, and from a model after it. It must not know how to change a host or write a journal.
package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// errPlanned ends the walk after Plan.Failed was set.
var errPlanned = errors.New("the run would stop here")

// errClosed ends the walk of an abort's plan where the run had stopped.
var errClosed = errors.New("the run is closed here")

// errClosedAtOpen is errClosed at a command that may still be running.
var errClosedAtOpen = fmt.Errorf("%w, at an open change", errClosed)

// Env is what a plan needs. It has no way to change a host, to write a journal or to ask the operator.
type Env struct {
	observe.Access
	Containment  evaluate.Containment
	Data         func(context.Context, engine.Look) (world.Data, error) // may be nil
	SimpleTokens func(context.Context, engine.Look, world.Cluster) bool // may be nil
	Prober       engine.StartProber                                     // may be nil
	// Report is called when the observation for an entry begins. It may set Say and Progress.
	Report func(Entry, *engine.Look) (end func())

	Types           []*engine.Type // see runs.Env
	AssumeDone      []string       // see runs.Env
	GuardNeighbours NeighbourGuard // may be nil
}

// planner is the state of one plan while it is made.
type planner struct {
	env       Env
	plan      *Plan
	world     *world.World   // after the planned changes, also those that are perhaps made
	without   *world.World   // after those that are certain only; nil if all are
	changed   bool           // a change is planned: from here on the model answers
	begun     world.Cluster  // before the first change
	largest   int64          // bytes of the largest file that was read about
	alongside []string       // the hosts whose members other rounds of a parallel task may have stopped
	resumed   *pastRun       // nil for a new run
	past      *history.State // empty for a new run
	asksAnew  bool           // a planned question replaces the consent of the past

	attrs    map[hostFolder]plannedAttr // that the planned changes give to folders
	unsafe   *folderRefusal             // nil unless a task has an unsafe folder
	dataRead map[string]bool            // the hosts of which planDataOwner has read whose data they have

	survey   func(context.Context, engine.SilencePolicy) // reads the cluster anew
	quiet    time.Time                                   // when that was called last; see engine.Look.Quiet
	observed map[string]observation                      // those that were begun before it is their turn, by address

	mu    sync.Mutex // guards hosts and resumed.dead, because a task may observe several hosts at once
	hosts map[string]conn.Reader
}

// MakeNew plans a new run. What would stop the run is in Plan.Failed; an error means that no plan could be made.
func MakeNew(ctx context.Context, p *engine.Program, env Env) (*Plan, error) {
	env.Silence = engine.SkipSilentIfQuorum
	m := newPlanner(p, env)
	plan, err := m.make(ctx, p)
	if err != nil || len(plan.Failed) == 0 || !m.hasSilenceEnded(ctx) {
		return plan, err
	}
	env.Silence = engine.AwaitSilent
	return newPlanner(p, env).make(ctx, p)
}

// hasSilenceEnded waits once more for the members that the plan has found silent, and reports whether one of them
// answers now. A plan must not be refused because of a member that was only slow.
func (m *planner) hasSilenceEnded(ctx context.Context) bool {
	silent := lists.Filter(m.plan.Cluster.Members, func(member world.Member) bool { return member.Silent })
	if len(silent) == 0 || m.plan.Before.LacksQuorum() { // without a quorum, every survey has waited
		return false
	}
	patient := m.env.Access
	patient.Silence = engine.AwaitSilent
	now := patient.SurveyCluster(ctx, m.plan.Program, false, nil, time.Time{})
	return slices.ContainsFunc(silent, func(before world.Member) bool {
		member := now.Member(before.ID)
		return member != nil && !member.Silent
	})
}

// Past is a run of which the rest is planned.
type Past struct {
	State  *history.State // the plan applies to it the lines that the run would write
	Others next.Others
	Edits  next.Edits
	Aborts bool
	Format func(cty.Value) string // writes a value for the operator
}

// MakeRest plans the rest of a past run: its resume, or its abort.
func MakeRest(ctx context.Context, p *engine.Program, env Env, run Past) (*Plan, error) {
	past := run.State
	start := next.Start(past, run.Aborts, run.Others)
	if err := start.Err(); err != nil {
		return nil, err
	}
	if err := past.Apply(history.IncarnationLine{T: "incarnation", RecordsReadings: true}); err != nil {
		return nil, err
	}
	m := newPlanner(p, env)
	m.resumed = &pastRun{start: start, dead: map[string]error{}, aborts: run.Aborts, edits: run.Edits, format: run.Format}
	m.past = past
	m.env.Decisions.Continue(past.ListDecisions(), nil)
	return m.make(ctx, p)
}

func newPlanner(p *engine.Program, env Env) *planner {
	env.Decisions = &engine.Decisions{}
	return &planner{
		env:   limitConnecting(env),
		past:  history.NewState(),
		plan:  &Plan{Program: p, Identity: env.Identity},
		world: &world.World{Hosts: map[string]*world.Host{}},
		hosts: map[string]conn.Reader{}, observed: map[string]observation{},
		attrs: map[hostFolder]plannedAttr{}, dataRead: map[string]bool{},
	}
}

func (m *planner) make(ctx context.Context, p *engine.Program) (*Plan, error) {
	defer m.prepareReads(ctx, p)()
	m.env.PreconnectForPlan(ctx, p)
	var replaced bool
	var elsewhere []string
	if m.resumed != nil {
		replaced, elsewhere = m.past.Replaced, slices.Concat(m.past.Elsewhere, m.past.JoinedEndpoints(p))
	}
	m.survey = func(ctx context.Context, silence engine.SilencePolicy) {
		access := m.env.Access
		access.Silence = silence
		m.quiet = time.Now()
		m.world.Cluster = access.SurveyCluster(ctx, p, replaced, elsewhere, m.quiet)
		m.plan.Before, m.plan.Cluster = m.world.Cluster.Budget(), m.world.Clone().Cluster
		if !m.changed {
			m.without = nil
		}
	}
	m.survey(ctx, m.env.Silence)
	s := evaluate.NewScope(m.env.Identity)
	w := planWalk{planner: m, program: p}
	err := errClosed // of a run that has ended, only hooks are left
	start := next.Decision{Action: next.Continue}
	if m.resumed != nil {
		start = m.resumed.start
	}
	if start.Title != "" {
		m.plan.Notes = append(m.plan.Notes, start.Warning())
	}
	if start.Action != next.OnlyHooks && start.Action != next.OnlyClose {
		err = w.finishFolders(w.planPhases(ctx, s))
	}
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w: %w", outcome.ErrInterrupted, ctx.Err())
	}
	if errors.Is(err, errPlanned) && m.isAbort() { // a run can always be closed
		m.warnInstead(nil, nil)
	}
	if m.isAbort() && start.Action != next.OnlyClose {
		m.warnOfAbandonedCleanup(p)
	}
	if err == nil && !m.isAbort() {
		m.plan.Outputs, err = w.planOutputs(s)
	}
	if err != nil && !errors.Is(err, errPlanned) && !errors.Is(err, errClosed) {
		return nil, err
	}
	m.refuseAtObstacle()
	if m.resumed != nil && !m.isAbort() && len(m.plan.Failed) > 0 {
		RefuseResume(m.plan, m.past, m.plan.cause, m.plan.Failed)
	}
	m.planOutlines()
	m.planProbes()
	if err := m.planHooks(ctx); err != nil {
		return nil, err
	}
	m.listLosses()
	m.listLongWork()
	m.plan.Decisions = m.env.Decisions.List()
	m.addWarnings(p.Warnings)
	for _, h := range p.Hooks {
		m.addWarnings(h.Warnings)
	}
	m.warnOfLogouts(ctx)
	m.warnOfManagedFiles()
	m.warnOfUnusedTemplates()
	m.countEntries()
	if m.resumed == nil && len(m.plan.Failed) == 0 {
		m.planHeadline(s)
	}
	return m.plan, nil
}

// isAbort reports whether the plan is that of an abort.
func (m *planner) isAbort() bool { return m.resumed != nil && m.resumed.aborts }

// countEntries counts what the run does if no task fails.
func (m *planner) countEntries() {
	c := &m.plan.Counts
	for e := range m.plan.usualEntries() {
		if e.Open && e.Kind == TaskEntry {
			c.Open++
		}
		switch {
		case e.Kind != TaskEntry || e.Skipped || e.Closes:
		case e.Recorded:
			c.Done++
		case e.Role == engine.Assert:
			c.Checks++
		case e.Role == engine.Confirm:
			c.Questions++
		case e.Effect == engine.Read:
			c.Reads++
		case !e.Needed && !e.Open:
		case e.Effect == engine.Destroy:
			c.Destructive++
		case e.Effect == engine.Change:
			c.Changes++
		}
	}
}

// stopPlan records what would stop the run, and ends the walk.
func (m *planner) stopPlan(cause error, ds ...engine.Diagnostic) error {
	m.plan.Failed = append(m.plan.Failed, ds...)
	m.plan.cause = cmp.Or(cause, errPlanned)
	return errPlanned
}

// warnInstead turns what was found since Plan.Failed was failed into warnings, so that the plan
// goes on.
func (m *planner) warnInstead(failed engine.Diagnostics, cause error) {
	m.plan.Notes = append(m.plan.Notes, lists.Map(m.plan.Failed[len(failed):], asWarning)...)
	m.plan.Failed, m.plan.cause = failed, cause
}

// addWarnings adds those that the plan does not have yet.
func (m *planner) addWarnings(ds engine.Diagnostics) {
	for _, d := range ds {
		if !slices.ContainsFunc(m.plan.Notes, func(n engine.Diagnostic) bool { return n.Summary == d.Summary && n.Detail == d.Detail }) {
			m.plan.Notes = append(m.plan.Notes, asWarning(d))
		}
	}
}

func asWarning(d engine.Diagnostic) engine.Diagnostic {
	d.Severity = engine.Warning
	return d
}

// stopOnErrors calls stopPlan if ds has errors, and keeps warnings.
func (m *planner) stopOnErrors(ds engine.Diagnostics) error {
	if ds.HasErrors() {
		return m.stopPlan(nil, ds...)
	}
	m.plan.Notes = append(m.plan.Notes, ds...)
	return nil
}

// host returns the host after the changes that are planned so far.
func (m *planner) host(ctx context.Context, spec engine.HostSpec) (planReader, error) {
	key := spec.Name + " " + spec.Connection.Become
	m.mu.Lock()
	r := m.hosts[key]
	m.mu.Unlock()
	if r == nil {
		if m.env.Host == nil {
			return planReader{}, fmt.Errorf("%w: no connections here", conn.ErrUnreachable)
		}
		if err := m.unreachableSince(spec.Name); err != nil {
			return planReader{}, err
		}
		h, err := m.env.Host(ctx, spec)
		if err != nil {
			m.rememberUnreachable(spec.Name, err)
			return planReader{}, err
		}
		r = h
		m.mu.Lock()
		m.hosts[key] = r
		m.mu.Unlock()
	}
	reader := planReader{Reader: r, host: m.world.Hosts[spec.Name]}
	if m.without != nil {
		reader.inDoubt, reader.without = true, m.without.Hosts[spec.Name]
	}
	return reader, nil
}

// planWalk plans one program: the playbook itself, or one that it calls.
type planWalk struct {
	*planner
	program   *engine.Program
	prefix    string // of addresses: "" or `task.join["b"]/`
	depth     int
	number    int
	perhaps   bool // whether the program runs at all is not known
	inWayBack bool // see next.Walk
	caller    next.Caller
}

// position returns the walk as the decisions see it.
func (w *planWalk) position() next.Walk {
	at := next.Walk{
		State: w.past, Program: w.program, Prefix: w.prefix, Aborts: w.isAbort(), InWayBack: w.inWayBack, Caller: w.caller,
	}
	if w.resumed != nil {
		at.Edits = w.resumed.edits
	}
	return at
}

// isOnWayForward reports whether the run comes to an entry unless something fails before it.
func (w *planWalk) isOnWayForward(e *Entry) bool {
	isRollback := e.Place != engine.InPhase || w.caller.RollsBack || w.inWayBack
	return !isRollback && !e.Perhaps && !w.perhaps
}

func (w *planWalk) closes() bool { return w.position().Closes() }

// assume applies a line that the rest of a past run would write.
func (m *planner) assume(line any) {
	if m.resumed != nil {
		_ = m.past.Apply(line) // the lines of a plan have only texts
	}
}

func (w *planWalk) planOutputs(s *engine.Scope) ([]PlannedOutput, error) {
	var outs []PlannedOutput
	w.position().KeepChoices(s)
	for _, o := range w.program.Outputs {
		v, ds := o.Value.Eval(evaluate.Choosing(s))
		if err := w.stopOnErrors(ds); err != nil {
			return nil, err
		}
		out := PlannedOutput{Name: o.Name, Value: v, Sensitive: o.Sensitive}
		if !v.IsWhollyKnown() {
			out.Waits = w.waitsFor(o.Value, s)
		}
		outs = append(outs, out)
	}
	return outs, nil
}

// waitsFor returns the addresses of the tasks whose results e needs and that are not known yet.
func (w *planWalk) waitsFor(e engine.Expr, s *engine.Scope) []string {
	if e == nil {
		return nil
	}
	var addresses []string
	for _, name := range e.Tasks() {
		if v, ok := s.Tasks[name]; !ok || !v.IsWhollyKnown() {
			addresses = append(addresses, w.prefix+"task."+name)
		}
	}
	return addresses
}
