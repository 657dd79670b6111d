package systemd

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/compose"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// Under Compose, a start creates the container anew from the files, so whatever is in no file is lost. A plan compares
// the container with the files as they are before the run. It refuses a loss in its precheck, which leaves out rescues.
// The run compares them again, apart from its own edits, and refuses in its guard.

// nextContainer is what a task has to say about the container that follows the member's present one.
type nextContainer struct {
	differences []string // in a run, only those that the plan has not shown
	refusals    []world.Check
	isPlanned   bool
}

// guard puts the refusals first, since a lost value may be the cause of the others. A plan does not get as far as its
// precheck if there are others.
func (n nextContainer) guard(v world.Verdict) world.Verdict {
	if !n.isPlanned || !v.OK() {
		v.Checks = slices.Concat(n.refusals, v.Checks)
	}
	return v
}

// findRecreated returns the member's service if the task replaces its container, or prepares that by a stop.
func findRecreated(l engine.Look, a unitArgs) (service compose.Service, ok bool) {
	stopsOrStarts := a.stops() || a.starts()
	if l.Host == nil || a.Unit != l.Cluster.Unit || !stopsOrStarts {
		return service, false
	}
	return compose.Parse(a.Unit)
}

func observeContainer(ctx context.Context, l engine.Look, a unitArgs) (nextContainer, error) {
	service, ok := findRecreated(l, a)
	if !ok {
		return nextContainer{}, nil
	}
	if l.Earlier == nil {
		c, _ := compareForPlan(ctx, l, service) // the precheck reports the error, unless this is a rollback
		return nextContainer{differences: describeDifferences(c.Differences), refusals: refuseLosses(l.Host.Name(), c), isPlanned: true}, nil
	}
	steps, err := l.Earlier()
	if err != nil {
		return nextContainer{}, err
	}
	own := recallOwnChanges(steps)
	if l.RollsBack || own.hasInterrupted {
		return observeDataMount(ctx, l, a, service), nil
	}
	c, err := service.Compare(ctx, l.Host, func(at compose.Attribute) bool { return !slices.Contains(own.attributes, at) })
	if own.mayHaveEdited && c.IsEdited { // the plan has judged the rest, before these edits
		c.Differences = lists.Filter(c.Differences, func(d compose.Difference) bool { return d.Kind == compose.Network })
	}
	shown := describeDifferences(recallComparison(l).Differences)
	return nextContainer{differences: lists.Without(describeDifferences(c.Differences), shown...), refusals: refuseLosses(l.Host.Name(), c)}, err
}

// observeDataMount refuses only a start without the member's data, which no rollback may make either. The other
// guards cannot see that: they judge the mounts of compose.Service.FindMounts.
func observeDataMount(ctx context.Context, l engine.Look, a unitArgs, service compose.Service) nextContainer {
	if !a.starts() {
		return nextContainer{}
	}
	c, _ := service.Compare(ctx, l.Host, func(at compose.Attribute) bool { return at.Kind == compose.Mount }) // an error must not keep the member down
	c.Differences = lists.Filter(c.Differences, func(d compose.Difference) bool { return c.Holds(d, l.Cluster.DataDir) })
	return nextContainer{refusals: refuseLosses(l.Host.Name(), c)}
}

// precheckContainer leaves a resumed run to its guard, which knows what that run has changed.
func precheckContainer(ctx context.Context, l engine.Look, a unitArgs) error {
	service, ok := findRecreated(l, a)
	if !ok || l.Resumes {
		return nil
	}
	c, err := compareForPlan(ctx, l, service)
	if err != nil {
		return err
	}
	return world.Verdict{Checks: refuseLosses(l.Host.Name(), c)}.Err()
}

// plannedComparison is made once for all tasks of a plan on one host.
type plannedComparison struct {
	compose.Comparison
	err  error
	once sync.Once
}

func (*plannedComparison) Close() error { return nil }

func recallComparison(l engine.Look) *plannedComparison {
	kept, _ := l.Kept.Get("container on "+l.Host.Name()+" before run "+l.RunID, func() io.Closer { return &plannedComparison{} })
	return kept.(*plannedComparison)
}

func compareForPlan(ctx context.Context, l engine.Look, service compose.Service) (compose.Comparison, error) {
	p := recallComparison(l)
	p.once.Do(func() {
		host := l.Host
		if l.AtNow != nil {
			host, p.err = l.AtNow(ctx, host.Name())
		}
		if p.err == nil {
			p.Comparison, p.err = service.Compare(ctx, host, func(compose.Attribute) bool { return true })
		}
	})
	return p.Comparison, p.err
}

// ownChanges is what a run has done on a host so far.
type ownChanges struct {
	hasInterrupted bool                // it has stopped or started the member
	attributes     []compose.Attribute // that its edits change
	mayHaveEdited  bool                // another task may have changed anything in the files
}

func recallOwnChanges(steps []engine.Step) (own ownChanges) {
	for _, s := range steps {
		switch {
		case s.State == nil:
		case s.Purpose == engine.RunsUnit:
			var state memberState
			if json.Unmarshal(s.State, &state) == nil && state.Member {
				own.hasInterrupted = own.hasInterrupted || state.Stops || state.Starts
			}
		case s.Purpose == engine.EditsSettings && isGiven(s.Results, "settings"):
			own.attributes = append(own.attributes, compose.Attribute{Kind: compose.Command}, compose.Attribute{Kind: compose.Image})
			for _, flag := range s.Results.GetAttr("settings").AsValueSlice() {
				own.attributes = append(own.attributes, compose.Attribute{Kind: compose.Variable, Name: etcdunit.VariableOf(flag.AsString())})
			}
		default:
			own.mayHaveEdited = true
		}
	}
	return own
}

func describeDifferences(all []compose.Difference) []string {
	return lists.Map(all, compose.Difference.String)
}

func refuseLosses(host string, c compose.Comparison) []world.Check {
	losses := lists.Filter(c.Differences, compose.Difference.IsLoss)
	if len(losses) == 0 {
		return nil
	}
	return []world.Check{{
		ID:   "keeps-container",
		Text: "a new container on " + host + " would lose what is not in the Compose files: " + strings.Join(describeDifferences(losses), "; "),
		Help: c.DescribeCure(losses),
	}}
}

func (n nextContainer) listWarnings(host string) engine.Diagnostics {
	if len(n.differences) == 0 {
		return nil
	}
	return engine.Diagnostics{{
		Severity: engine.Warning,
		Summary:  "The next container on " + host + " differs from the present one",
		Detail:   "Compose creates it from its files, which changes: " + strings.Join(n.differences, "; ") + ".",
	}}
}
