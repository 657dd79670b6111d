package systemd_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
)

// trips counts how often a host is asked.
type trips struct {
	conn.Reader
	mu                 sync.Mutex
	units, reads, rest int
}

func (r *trips) count(n *int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*n++
}

func (r *trips) Unit(ctx context.Context, name string) (conn.Unit, error) {
	r.count(&r.units)
	return r.Reader.Unit(ctx, name)
}

func (r *trips) Glance(ctx context.Context, all []*conn.Glance) {
	r.count(&r.reads)
	conn.LookAt(ctx, r.Reader, all...)
}

func (r *trips) Stat(ctx context.Context, path string) (conn.Info, error) {
	r.count(&r.rest)
	return r.Reader.Stat(ctx, path)
}

func (r *trips) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	r.count(&r.rest)
	return r.Reader.ReadDir(ctx, path)
}

func (r *trips) ReadFile(ctx context.Context, path string) ([]byte, error) {
	r.count(&r.rest)
	return r.Reader.ReadFile(ctx, path)
}

// TestDropinTrips holds what an observation of a drop-in may cost: systemd is asked once,
// and the files in one trip, or in two where drop-ins come after ours.
func TestDropinTrips(t *testing.T) {
	b := up(t)
	typ := systemd.Dropin()
	args := enginetest.Args(typ, map[string]cty.Value{
		"unit": str("sleeper.service"), "name": str("20.conf"), "content": str("[Service]\nEnvironment=A=b\n"),
	})
	for _, c := range []struct {
		name  string
		trips int
	}{{"alone", 1}, {"before another", 2}} {
		t.Run(c.name, func(t *testing.T) {
			if c.trips > 1 {
				b.write(t, dropins+"98-later.conf", "[Service]\nEnvironment=B=c\n")
			}
			r := &trips{Reader: b.spare}
			l := b.look()
			l.Host = r
			if _, err := typ.Observe(t.Context(), l, args); err != nil {
				t.Fatal(err)
			}
			if r.units != 1 || r.reads != c.trips || r.rest != 0 {
				t.Errorf("systemd was asked %d times, the files in %d trips and %d single looks; want 1, %d, 0", r.units, r.reads, r.rest, c.trips)
			}
		})
	}
}

// reloads counts how often systemd has to read all its files again.
type reloads struct {
	conn.Host
	n int
}

type countedUnits struct {
	conn.Units
	host *reloads
}

func (r *reloads) Units() conn.Units { return countedUnits{r.Host.Units(), r} }

func (u countedUnits) Reload(ctx context.Context) error {
	u.host.n++
	return u.Units.Reload(ctx)
}

// TestReloads holds that the drop-ins of a masked unit are written without a reload, which takes
// longer than all else, and that unmasking it makes systemd read them at once.
func TestReloads(t *testing.T) {
	b := up(t)
	host := &reloads{Host: b.spare}
	b.spare = host
	unit := str("sleeper.service")
	dropin := func(name, text string) map[string]cty.Value {
		return map[string]cty.Value{"unit": unit, "name": str(name), "content": str(text)}
	}
	for _, step := range []struct {
		name    string
		typ     *engine.Type
		args    map[string]cty.Value
		reloads int
	}{
		{"mask", systemd.Unit(), map[string]cty.Value{"unit": unit, "state": str("masked")}, 1},
		{"first drop-in", systemd.Dropin(), dropin("20.conf", "[Service]\nEnvironment=A=b\n"), 1},
		{"second drop-in", systemd.Dropin(), dropin("30.conf", "[Service]\nEnvironment=C=d\n"), 1},
		{"unmask", systemd.Unit(), map[string]cty.Value{"unit": unit, "state": str("unmasked")}, 2},
		{"drop-in of an unmasked unit", systemd.Dropin(), dropin("30.conf", "[Service]\nEnvironment=C=e\n"), 3},
	} {
		if err := b.apply(t, step.typ, step.args); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		args := enginetest.Args(step.typ, step.args)
		if err := step.typ.Verify(t.Context(), b.look(), args, cty.NilVal); err != nil {
			t.Errorf("%s: %v", step.name, err)
		}
		if host.n != step.reloads {
			t.Errorf("%s: %d reloads so far, want %d", step.name, host.n, step.reloads)
		}
	}
	if u := b.unit(t, "sleeper.service"); u.NeedDaemonReload || !slices.Equal(u.Environment, []string{"A=b", "C=e"}) {
		t.Errorf("got %v, need of a reload %v", u.Environment, u.NeedDaemonReload)
	}
}
