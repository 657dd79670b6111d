package runs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/managed"
	"github.com/etcdplay/etcdplay/engine/world"
)

// applyNotingEdits calls the type's Apply, and records what that changes in files that another tool manages.
// The diffs of a type are taken at their word: they cost no request, and name the file that counts where a
// type stages a copy. A type without diffs gets a host that looks at each file before it is replaced.
func (x *taskRun) applyNotingEdits(ctx context.Context, h engine.Hands, state engine.State, planned engine.Planned) (cty.Value, error) {
	diffs := planned.Diffs
	if planned.Diff != nil {
		diffs = []engine.Diff{*planned.Diff}
	}
	if len(diffs) == 0 && h.Host != nil && x.t.Type.Purpose != engine.KeepsBackups {
		h.Host = notingHost{h.Host, x}
	}
	if _, err := x.beginEdits(diffs...); err != nil {
		return cty.NilVal, engine.Tag(err, engine.ErrDefinite)
	}
	return x.t.Type.Apply(ctx, h, x.args, state) // the line that ends the task says whether the edits were made
}

// beginEdits records the edits of those files that are managed, and reports whether there are any.
func (x *taskRun) beginEdits(diffs ...engine.Diff) (bool, error) {
	isSecret := func(value string) bool { return x.args.ContainsMarked() || x.scrub.String(value) != value }
	var edits []managed.Edit
	for _, d := range diffs {
		if e, isManaged := managed.NewEdit(x.host, d, isSecret); isManaged {
			edits = append(edits, e)
		}
	}
	if len(edits) == 0 {
		return false, nil
	}
	return true, x.recordEdits(history.EditBegun, edits)
}

func (x *taskRun) recordEdits(state history.EditState, edits []managed.Edit) error {
	return x.record(history.EditLine{T: "edit", Task: x.address, State: state, Edits: edits, At: x.env.now()})
}

// notingHost is a host that records the edits of managed files.
type notingHost struct {
	conn.Host
	task *taskRun
}

func (h notingHost) Glance(ctx context.Context, all []*conn.Glance) {
	conn.LookAt(ctx, h.Host, all...)
}

func (h notingHost) WriteFile(ctx context.Context, path string, f conn.File) error {
	isRunsOwn := strings.Contains(path, h.task.env.Identity.ID) || strings.HasSuffix(path, world.MaskDropin)
	if f.Size > managed.MaxSize || isRunsOwn {
		return h.Host.WriteFile(ctx, path, f)
	}
	before, err := h.ReadFile(ctx, path)
	if err != nil || managed.FindTool(string(before)) == "" { // a file that cannot be read is no reason to refuse the change
		return h.Host.WriteFile(ctx, path, f)
	}
	after, err := io.ReadAll(f.Content)
	if err != nil {
		return err
	}
	f.Content = bytes.NewReader(after)
	begun, err := h.task.beginEdits(engine.Diff{Path: path, Before: string(before), After: string(after), Exists: true})
	if err != nil {
		return err
	}
	err = h.Host.WriteFile(ctx, path, f)
	switch {
	case !begun || errors.Is(err, conn.ErrOutcomeUnknown):
		return err
	case err != nil:
		return cmp.Or(h.task.recordEdits(history.EditFailed, nil), err)
	}
	return h.task.recordEdits(history.EditMade, nil)
}

// listCarryOver returns what the run has changed in managed files, also in earlier processes.
func (r *runner) listCarryOver() []CarriedValue {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.ListCarryOver()
}
