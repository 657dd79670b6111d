package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// TestFullDatabase fills the database of a genuine cluster with the history of one key. Then
// it is told what fills it, and that the alarm cannot be disarmed; it is made to accept
// writes again.
func TestFullDatabase(t *testing.T) {
	t.Parallel()
	const settle = 300 * time.Millisecond
	c := &cluster{t: t, quota: 4 << 20}
	c.boot(3)
	ctx, cl := within(t, 5*time.Minute), c.client()
	for i := range 20 {
		if _, err := cl.Put(ctx, fmt.Sprintf("app:user:%d", i), "x"); err != nil {
			t.Fatal(err)
		}
	}
	_, revisions, err := c.read(spaceType(), nil)
	if err != nil || len(revisions.GetAttr("members").AsValueSlice()) != 3 {
		t.Fatalf("got %#v, %v", revisions, err)
	}
	// Each commit copies the last values to new pages. Larger values could leave half of the file unused.
	for err == nil {
		_, err = cl.Put(ctx, "app:state", strings.Repeat("x", 32<<10))
	}
	awaitAlarm := func(refusal error) {
		t.Helper()
		if !errors.Is(refusal, rpctypes.ErrNoSpace) {
			t.Fatal(refusal)
		}
		// The write is refused a moment before the alarm is there.
		err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
			raised, err := cl.AlarmList(ctx)
			return err == nil && len(raised.Alarms) > 0, err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	awaitAlarm(err)
	// etcd refuses what would not fit, so room for small values may be left. These use it up.
	if _, err = cl.AlarmDisarm(ctx, &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = cl.Put(ctx, "app:user:0", strings.Repeat("x", 1<<10))
	}
	awaitAlarm(err)

	text, r, err := c.read(spaceType(), map[string]cty.Value{"prefixes": cty.True})
	if err != nil {
		t.Fatal(err)
	}
	first := r.GetAttr("prefixes").AsValueSlice()[0]
	if written, _ := first.GetAttr("written").AsBigFloat().Int64(); first.GetAttr("prefix").AsString() != "app:state" || written < 2<<20 || r.GetAttr("complete").False() {
		t.Errorf("the key that fills the database is not found: %#v", r)
	}
	if want := "most is in app:state"; !strings.Contains(text, want) {
		t.Errorf("got %q, want %q in it", text, want)
	}
	quota := r.GetAttr("members").AsValueSlice()[0].GetAttr("quota")
	if got, _ := quota.AsBigFloat().Int64(); got != 4<<20 {
		t.Errorf("got quota %d", got)
	}

	l, none := c.look(), args(disarmType(settle), nil)
	s, err := disarmType(settle).Observe(ctx, l, none)
	if err != nil {
		t.Fatal(err)
	}
	var refusal *world.Refusal
	if _, err = disarmType(settle).Apply(ctx, engine.Hands{Look: l}, none, s); !errors.As(err, &refusal) || !errors.Is(err, engine.ErrDefinite) || !strings.Contains(refusal.Failed[0].Help, "quota-backend-bytes") {
		t.Errorf("disarming an alarm with a full database: got %v", err)
	}

	before := r.GetAttr("revision")
	keep := map[string]cty.Value{"keep": cty.NumberIntVal(2)}
	r = c.act(compactType(settle), keep)
	if want := before.Subtract(cty.NumberIntVal(2)); !r.GetAttr("revision").RawEquals(want) {
		t.Errorf("compacted to %#v, want %#v", r.GetAttr("revision"), want)
	}
	to, _ := r.GetAttr("revision").AsBigFloat().Int64()
	if _, err := cl.Get(ctx, "app:state", clientv3.WithRev(to-1)); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("revision %d can still be read: %v", to-1, err)
	}
	if _, err := cl.Get(ctx, "app:state", clientv3.WithRev(to)); err != nil {
		t.Errorf("revision %d cannot be read: %v", to, err)
	}
	c.hold(compactType(settle), nil)

	for _, m := range etcdclient.Survey(ctx, l, nil).Members {
		if m.InUse > 2<<20 {
			t.Errorf("%s has %d bytes in use after the compaction", m.Name, m.InUse)
		}
		c.act(defragmentType(), map[string]cty.Value{"id": str(m.ID)})
	}
	if _, r = disarmType(settle).Plan(engine.Planning{}, none, s); !strings.Contains(texts(r, "disarmed"), ": NOSPACE") {
		t.Errorf("got %#v", r)
	}
	c.hold(disarmType(settle), nil)
	if _, err := cl.Put(ctx, "app:user:1", "y"); err != nil {
		t.Errorf("no write is accepted: %v", err)
	}
}
