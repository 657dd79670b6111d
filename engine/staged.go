package engine

import (
	"context"

	"github.com/zclconf/go-cty/cty"
)

// StagedCopy is a file or directory with the cluster's data that a task has put on its host for later tasks, or has
// left incomplete. No member has ever used it, and the task can make it again.
type StagedCopy struct {
	Path string
	// IsRollbackData says that the copy stays once the run has made any other change, because it has the data from before.
	IsRollbackData bool
}

// Stages reports whether a task of the type may leave a StagedCopy.
func (t *Type) Stages() bool { return t.impl != nil && t.impl.stages() }

// ListStaged returns the staged copies of a change that was begun with these arguments and this state. See Spec.Staged.
func (t *Type) ListStaged(ctx context.Context, l Look, args cty.Value, s State) ([]StagedCopy, error) {
	if !t.Stages() {
		return nil, nil
	}
	return t.impl.staged(ctx, l, args, s)
}

func (d defined[A, S, R]) stages() bool { return d.spec.Staged != nil }

func (d defined[A, S, R]) staged(ctx context.Context, l Look, args cty.Value, s State) ([]StagedCopy, error) {
	a, _ := d.in(args)
	return d.spec.Staged(ctx, l, a, d.st(s))
}
