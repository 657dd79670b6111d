package engine

import (
	"context"

	"github.com/zclconf/go-cty/cty"
)

// StagedCopy is a file or directory with the cluster's data that a task has put on its host for later tasks, or has
// left incomplete. No member has ever used it.
type StagedCopy struct {
	Path string
	// IsRollbackData says that the copy stays once the run has made any other change, because it has the data from before.
	IsRollbackData bool
	// Source is what the copy was made from. It is nil only for a file from which nothing can be restored, such as a
	// partial transfer, or if the task type has just seen the original.
	Source *StagedSource
}

// StagedSource is what a StagedCopy was made from. Unless it is seen to exist, only purge removes the copy.
type StagedSource struct {
	// Host and Path are set if the source is a file on a host. If that file was a staged copy of the same run, and is
	// gone, its own source counts.
	Host, Path string
	// Check returns nil if the source is seen to exist, and outlasts the run. The error tells the operator why not.
	Check func(ctx context.Context) error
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
