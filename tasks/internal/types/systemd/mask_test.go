package systemd_test

import (
	"context"
	"errors"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
)

// Another member fails while the mask is written. The unit then goes on, and can start again.
func TestMaskAsksTheGuardAgain(t *testing.T) {
	b := up(t)
	typ := systemd.Unit()
	bring := func(state string) map[string]cty.Value {
		return map[string]cty.Value{"unit": str("sleeper.service"), "state": str(state)}
	}
	if err := b.apply(t, typ, bring("started")); err != nil {
		t.Fatal(err)
	}
	before, args := b.unit(t, "sleeper.service"), enginetest.Args(typ, bring("masked"))
	state, err := typ.Observe(t.Context(), b.look(), args)
	if err != nil {
		t.Fatal(err)
	}
	refusal := errors.New("refused")
	hands := engine.Hands{Look: b.look(), Host: b.spare, Guard: func(context.Context) error { return refusal }}
	if _, err := typ.Apply(t.Context(), hands, args, state); !errors.Is(err, refusal) || !errors.Is(err, engine.ErrDefinite) {
		t.Errorf("got %v, want the refusal, without an effect", err)
	}
	if now := b.unit(t, "sleeper.service"); now.MainPID != before.MainPID {
		t.Errorf("got process %d, want %d", now.MainPID, before.MainPID)
	}
	if err := b.apply(t, typ, bring("restarted")); err != nil {
		t.Errorf("the next start: %v", err)
	}
}

// lateHold is a host whose systemd has queued the job that holds a unit, and begins it after two looks.
type lateHold struct {
	conn.Reader
	reads int
}

func (h *lateHold) Unit(_ context.Context, name string) (conn.Unit, error) {
	h.reads++
	return conn.Unit{Name: name, LoadState: "loaded", ActiveState: "inactive", Held: h.reads > 2}, nil
}

func TestMaskWaitsForItsHold(t *testing.T) {
	typ := systemd.Unit()
	args := enginetest.Args(typ, map[string]cty.Value{"unit": str("sleeper.service"), "state": str("masked")})
	results := cty.ObjectVal(map[string]cty.Value{"active_state": str("inactive"), "changed": cty.True, "invocation_id": str(""), "sub_state": str("dead")})
	if err := typ.Verify(t.Context(), engine.Look{Host: &lateHold{}, Kept: &engine.Kept{}}, args, results); err != nil {
		t.Error(err)
	}
}
