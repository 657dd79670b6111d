package engine

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/world"
)

type (
	emptyArgs struct{}
	anySpec   = Spec[emptyArgs, bool, emptyArgs]
)

// callers calls each function of a Spec that reaches the world, the way the engine does.
var callers = map[string]func(ctx context.Context, t *Type, args cty.Value){
	"Prepare": func(ctx context.Context, t *Type, args cty.Value) {
		if t.Prepares() {
			t.Prepare(ctx, Look{}, args)
		}
	},
	"Recall": func(ctx context.Context, t *Type, args cty.Value) {
		if t.Recalls() {
			_, _ = t.Recall(ctx, Look{}, args, args)
		}
	},
	"Loses": func(ctx context.Context, t *Type, args cty.Value) {
		if t.MayLose() {
			t.Loses(ctx, Look{}, args, &world.World{})
		}
	},
	"Observe":   func(ctx context.Context, t *Type, args cty.Value) { _, _ = t.Observe(ctx, Look{}, args) },
	"Precheck":  func(ctx context.Context, t *Type, args cty.Value) { _ = t.Precheck(ctx, Look{}, args, &world.World{}) },
	"Footprint": func(ctx context.Context, t *Type, args cty.Value) { t.Footprint(ctx, Look{}, args, State{}) },
	"Apply":     func(ctx context.Context, t *Type, args cty.Value) { _, _ = t.Apply(ctx, Hands{}, args, State{}) },
	"Settle":    func(ctx context.Context, t *Type, args cty.Value) { _, _, _ = t.Settle(ctx, Look{}, args, State{}) },
	"Verify":    func(ctx context.Context, t *Type, args cty.Value) { _ = t.Verify(ctx, Look{}, args, args) },
	"Gone":      func(ctx context.Context, t *Type, args cty.Value) { _, _ = t.Gone(ctx, Look{}, args) },
	"Staged":    func(ctx context.Context, t *Type, args cty.Value) { _, _ = t.ListStaged(ctx, Look{}, args, State{}) },
	"Longer":    nil, // only Settle calls it
}

func reachesWorld(function reflect.Type) bool {
	return function.Kind() == reflect.Func && slices.ContainsFunc(slices.Collect(function.Ins()), func(in reflect.Type) bool {
		return in == reflect.TypeFor[Look]() || in == reflect.TypeFor[Hands]()
	})
}

// typeWith returns a type whose only function is the field, which calls f and returns zeros.
func typeWith(field reflect.StructField, f func()) *Type {
	var spec anySpec
	reflect.ValueOf(&spec).Elem().FieldByIndex(field.Index).Set(reflect.MakeFunc(field.Type, func([]reflect.Value) (zeros []reflect.Value) {
		f()
		for out := range field.Type.Outs() {
			zeros = append(zeros, reflect.Zero(out))
		}
		return zeros
	}))
	return &Type{impl: defined[emptyArgs, bool, emptyArgs]{spec: spec}}
}

// TestWrappersForgetNoFunction fails for a new function of Spec that gets a Look, until both wrappers handle it.
func TestWrappersForgetNoFunction(t *testing.T) {
	for field := range reflect.TypeFor[anySpec]().Fields() {
		call, isKnown := callers[field.Name]
		if reachesWorld(field.Type) && !isKnown {
			t.Errorf("add Spec.%s to callers", field.Name)
		}
		if call == nil {
			continue
		}
		isInDetour, directCalls := false, 0
		plain := typeWith(field, func() {
			if !isInDetour {
				directCalls++
			}
		})
		detoured := plain.WithDetour(func(_ context.Context, a Access, next func(Access) error) error {
			isInDetour = true
			defer func() { isInDetour = false }()
			return next(a)
		})
		for wrapper, c := range map[string]struct {
			typ  *Type
			want int
		}{"no wrapper": {plain, 1}, "WithDetour": {detoured, 0}, "StandIn": {plain.StandIn(), 0}} {
			directCalls = 0
			if call(t.Context(), c.typ, cty.EmptyObjectVal); directCalls != c.want {
				t.Errorf("with %s, Spec.%s reaches the world directly %d times, want %d", wrapper, field.Name, directCalls, c.want)
			}
		}
	}
}
