package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// showRun runs the plan and shows its events. The error is how the run ended.
func (ui *Console) showRun(ctx context.Context, op *operation.Operation, plan *operation.Plan) error {
	reporter, show := ui.NewReporter(plan.Plan, op.Sources)
	stop := ui.keepDrawing(reporter.Tick)
	end, err := op.Run(ctx, plan, show)
	stop()
	if end.Members != nil {
		ui.Remark(describeMembers(op.Program, op.Bound.File, end.Members))
	}
	return err
}

// NewReporter returns the live view of a run with this plan, which may be nil, and the function that
// prints the run's events.
func (ui *Console) NewReporter(plan *runs.Plan, sources map[string][]byte) (*render.Reporter, func(runs.Event)) {
	r := &render.Reporter{Screen: ui.Screen, Numbers: map[string]int{}, Role: engine.RoleOf, Fold: ui.folds}
	if plan != nil {
		for _, e := range plan.Entries {
			r.Numbers[e.Address] = e.Number
		}
	}
	return r, ui.showEvents(r, sources)
}

// keepDrawing redraws the live line five times a second, for its clock. stop removes the line.
func (ui *Console) keepDrawing(draw func(now time.Time)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for ui.Screen.Live && engine.Sleep(ctx, 200*time.Millisecond) {
			draw(time.Now())
		}
	})
	return func() {
		cancel()
		drawing.Wait()
		ui.Screen.Show()
	}
}

// describeMembers says what the operator has to change now that these hosts are the members.
func describeMembers(p *engine.Program, inventory string, now []string) string {
	quoted := make([]string, len(now))
	for i, name := range now {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	text := fmt.Sprintf("\nThe members have changed. Write into cluster %q of %s:\n\n  members = [%s]\n", p.Cluster.Name, inventory, strings.Join(quoted, ", "))
	var old []string
	for _, h := range p.Hosts {
		if slices.Contains(p.Cluster.Members, h.Name) && !slices.Contains(now, h.Name) {
			old = append(old, h.Member.ClientURLs...)
		}
	}
	if len(old) > 0 {
		text += fmt.Sprintf("\nRemove from the settings of clients: %s\n", strings.Join(old, ", "))
	}
	return text
}
