package engine

import (
	"context"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/world"
)

// Loss is data that the cluster as a whole loses by a task. The zero Loss is none.
type Loss struct {
	What   string `json:"what"`   // such as "15 v2 keys"
	Detail string `json:"detail"` // sentences that explain it
	// Typed is the text with which the operator has to accept the loss. It is "" if it cannot be told whether there
	// is such data; the plan then only warns.
	Typed string `json:"typed"`
	// Covers makes the answer the run's Consent. It is nil unless the loss is the writes of the cluster that is replaced.
	Covers *world.Cover `json:"covers,omitempty"`
}

// Consent is the last answer of a run that has accepted the loss of a cluster's writes.
type Consent struct {
	world.Cover
	IsOfThisProcess bool // then only the hosts in Counted can have other writes
	// Until is when the consent has ended: at the answer if it IsCounted, and else with the process that got it.
	Until time.Time
	// CoversFilesBefore is a time before which a WAL must have been written last, if it has only covered writes for certain.
	CoversFilesBefore time.Time
}

// MayLose reports whether the type's Spec has Loses.
func (t *Type) MayLose() bool { return t.impl != nil && t.impl.mayLose() }

// Loses returns what the cluster loses by a task of a type that MayLose. The arguments need not be known.
func (t *Type) Loses(ctx context.Context, l Look, args cty.Value, w *world.World) Loss {
	return t.impl.loses(ctx, l, args, w)
}

func (d defined[A, S, R]) mayLose() bool { return d.spec.Loses != nil }

func (d defined[A, S, R]) loses(ctx context.Context, l Look, args cty.Value, w *world.World) Loss {
	a, _ := d.in(args)
	return d.spec.Loses(ctx, l, a, w)
}
