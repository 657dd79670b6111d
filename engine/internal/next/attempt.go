package next

import (
	"math"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// This file sorts the rounds of a phase's failed attempt by what they have changed. achievements.go judges them.

// attempt is the failed attempt of a phase.
type attempt struct {
	Walk
	Present
	ph       *engine.Phase
	steps    []*step  // in the order of the playbook
	cleanups []*step  // the changes of the phase's cleanup, and of the cleanup within the playbooks that it calls
	repeats  []string // the addresses that are found to run again so far
}

type stepKind int

const (
	reading      stepKind = iota // also a question, an assertion, and the call of a playbook
	memberChange                 // an addition, a removal, a promotion or an update
	unitChange                   // of a member's unit
	dataChange
	command
	otherChange // also any change that was skipped, apart from one of members or data
)

// step is a round of the phase, or of a playbook that it calls.
type step struct {
	history.PastRound
	task  *engine.Task // of the phase; nil for its cleanup
	round string       // the address of that task's round

	kind      stepKind
	purpose   engine.Purpose
	members   []string // the IDs that it names or has added
	paths     []string
	starts    bool // it has started the member's unit
	namesData bool // it is a command that names the member's data directory
}

func (w Walk) readAttempt(ph *engine.Phase, now Present) *attempt {
	a := &attempt{Walk: w, Present: now, ph: ph}
	a.Types = slices.Concat(lists.Map(evaluate.ListTasks(w.Program), func(t *engine.Task) *engine.Type { return t.Type }), now.Types)
	for _, t := range ph.Tasks {
		address := w.addressOf(t)
		rounds := w.State.ListFailedAttempt(w.Key(ph), []string{address})
		for _, r := range rounds {
			s := a.newStep(r)
			s.task, s.round = t, evaluate.OutermostCall(r.Address, w.Prefix)
			if r.Place != engine.InRescue {
				a.steps = append(a.steps, s)
			}
		}
		for _, r := range w.State.ListChangesOf([]string{address}) {
			if r.Place != engine.InPhase {
				a.addCleanup(r).task = t
			}
		}
	}
	for _, r := range w.State.ListChangesOf(lists.Map(ph.Rescue, w.addressOf)) {
		a.addCleanup(r).Place = engine.InRescue // also within a called playbook
	}
	for _, r := range w.State.ListChangesOf(lists.Map(ph.Always, w.addressOf)) {
		a.addCleanup(r).Place = engine.InAlways
	}
	for _, r := range now.Planned {
		a.addCleanup(r).Turn = math.MaxInt
	}
	return a
}

func (a *attempt) addCleanup(r history.PastRound) *step {
	c := a.newStep(r)
	a.cleanups = append(a.cleanups, c)
	return c
}

func (a *attempt) newStep(r history.PastRound) *step {
	if r.Host == evaluate.Localhost {
		r.Host = ""
	}
	s := &step{PastRound: r, kind: otherChange}
	i := slices.IndexFunc(a.Types, func(t *engine.Type) bool { return t.Name == r.Type })
	if i < 0 {
		return s
	}
	t := a.Types[i]
	if r.IsSkipped {
		s.Effect = t.Effect
	}
	args := completeArguments(t, r.Args)
	deed, cluster := t.DeedOf(args), a.Program.Cluster.On(r.Host)
	namesMember := slices.ContainsFunc(t.Args, func(arg engine.Arg) bool { return arg.Kind == engine.MemberID })
	s.purpose = deed.Purpose
	if args != cty.NilVal {
		s.members, s.paths = evaluate.TextsOfKind(t, args, engine.MemberID), evaluate.TextsOfKind(t, args, engine.AbsPath)
	}
	switch {
	case t.Role == engine.Calls, s.Effect != engine.Change && s.Effect != engine.Destroy:
		s.kind = reading
	case deed.Purpose == engine.AddsMember:
		s.kind, s.members = memberChange, a.State.ListAddedAt(r.Turn)
	case namesMember && !t.KeepsMembers:
		s.kind = memberChange
	case slices.Contains([]engine.Purpose{engine.MovesData, engine.RelocatesData, engine.RestoresData, engine.RecoversCluster}, deed.Purpose):
		s.kind = dataChange
	case r.IsSkipped:
	case deed.Purpose == engine.RebootsHost, deed.Purpose == engine.RunsUnit && (deed.IsVague || deed.StateOf(cluster.Unit) != ""):
		s.kind, s.starts = unitChange, deed.Purpose == engine.RebootsHost || deed.State.Starts()
	case t.Opaque:
		s.kind, s.namesData = command, s.names(cluster.DataDir)
	}
	return s
}

// completeArguments gives recorded arguments those that came with a later release, as nulls.
func completeArguments(t *engine.Type, args cty.Value) cty.Value {
	if args == cty.NilVal {
		return args
	}
	recorded, attrs := evaluate.Attributes(args), map[string]cty.Value{}
	for name, ty := range t.ArgType().AttributeTypes() {
		attrs[name] = cty.NullVal(ty)
		if v, isRecorded := recorded[name]; isRecorded && v.Type().Equals(ty) {
			attrs[name] = v
		}
	}
	return cty.ObjectVal(attrs)
}

// isUndoneBy reports whether the change of a typed cleanup task has taken back that of s.
func (s *step) isUndoneBy(c *step) bool {
	switch {
	case c.Turn <= s.Turn || c.kind != s.kind || !s.HasChanged:
		return false
	case s.purpose == engine.RemovesMember:
		return c.purpose == engine.AddsMember
	case s.kind == memberChange:
		isSameMember := slices.ContainsFunc(s.members, func(id string) bool { return slices.Contains(c.members, id) })
		return isSameMember && (c.purpose == engine.RemovesMember || c.purpose == s.purpose)
	case s.kind == dataChange: // a move back names both paths
		return c.Host == s.Host && (c.Type != s.Type || len(lists.Without(s.paths, c.paths...)) == 0)
	}
	isReverted := s.kind == otherChange && c.Type == s.Type && c.Place == engine.InRescue
	return c.Host == s.Host && (s.kind == unitChange || isReverted)
}

// names reports whether the arguments of the step have a path anywhere in them.
func (s *step) names(path string) bool {
	return s.Args != cty.NilVal && path != "" && strings.Contains(s.Args.GoString(), path)
}

// stops also holds for a task that has found nothing to do, whose arguments are not recorded.
func (s *step) stops() bool { return s.kind == unitChange && !s.starts }

func (s *step) isCommand() bool { return s.kind == command }

func (s *step) isRescueCommand() bool { return s.isCommand() && s.Place == engine.InRescue }

func anyStep(*step) bool { return true }

func (a *attempt) before(s *step) []*step { return a.steps[:slices.Index(a.steps, s)] }

func (a *attempt) after(s *step) []*step { return a.steps[slices.Index(a.steps, s)+1:] }

func (a *attempt) between(first, last *step) []*step {
	return a.steps[slices.Index(a.steps, first)+1 : slices.Index(a.steps, last)]
}

// hasStep reports whether a step of the round fits.
func (a *attempt) hasStep(round string, fits func(*step) bool) bool {
	return slices.ContainsFunc(a.steps, func(s *step) bool { return s.round == round && fits(s) })
}

// isInFinishedCall reports whether the step belongs to a called playbook that has run to its end.
func (a *attempt) isInFinishedCall(s *step) bool {
	return a.State.HasFinished(a.Key(a.ph), strings.TrimSuffix(evaluate.CallPath(s.Address), "/"))
}

func lastIndexFunc[E any](list []E, fits func(E) bool) int {
	for i, e := range slices.Backward(list) {
		if fits(e) {
			return i
		}
	}
	return -1
}
