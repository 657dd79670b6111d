package systemd_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
)

// sameKernel is a host of a sandbox that reports the boot ID of this machine.
type sameKernel struct{ conn.Reader }

func (sameKernel) ReadFile(context.Context, string) ([]byte, error) {
	return os.ReadFile(conn.BootIDFile)
}

func TestReboot(t *testing.T) {
	t.Parallel()
	b, typ := up(t), systemd.Reboot()
	cluster := engine.Cluster{Unit: b.box.Unit(), DataDir: "/var/lib/etcd", Members: []string{b.member.Name()}}
	bootOf := func(t testing.TB, h conn.Host) string {
		id, err := h.ReadFile(t.Context(), conn.BootIDFile)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(string(id))
	}
	for _, h := range []conn.Host{b.spare, b.member} {
		enginetest.Run(t, typ, enginetest.Case{
			Host: h, Cluster: cluster, Args: map[string]cty.Value{"allow_downtime": cty.True}, AlwaysNeeded: true,
			Fingerprint: func(t testing.TB) string { return bootOf(t, h) },
		})
	}

	args, look := enginetest.Args(typ, nil), engine.Look{Host: b.spare, Cluster: cluster, Say: func(string, ...any) {}}
	state, err := typ.Observe(t.Context(), look, args)
	if err != nil {
		t.Fatal(err)
	}
	var boots []string
	for range 2 {
		if _, err := typ.Apply(t.Context(), engine.Hands{Look: look, Host: b.spare}, args, state); err != nil {
			t.Fatal(err)
		}
		boots = append(boots, bootOf(t, b.spare))
	}
	if boots[0] != boots[1] {
		t.Error("a request that was sent twice has rebooted the host twice")
	}

	self, err := typ.Observe(t.Context(), engine.Look{Host: sameKernel{b.spare}, Cluster: cluster}, args)
	if refusal := typ.Guard(b.spare.Name(), args, self, &world.World{}).Err(); err != nil || refusal == nil || !strings.Contains(refusal.Error(), "other-machine") {
		t.Errorf("a host with the boot ID of this machine: got %v, %v", err, refusal)
	}

	// While the host shuts down, it has the old boot ID.
	if state, err = typ.Observe(t.Context(), look, args); err != nil {
		t.Fatal(err)
	}
	b.write(t, conn.RebootMark, "")
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if found, _, err := typ.Settle(ctx, look, args, state); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Settle of a reboot that is under way: got %q, %v; want it to wait", found, err)
	}

	b.write(t, "/run/systemd/system/sleeper.service.d/gone.conf", "[Service]\nRestart=no\n")
	if err := b.spare.Units().Start(t.Context(), "sleeper.service", true); err != nil {
		t.Fatal(err)
	}
	look.Cluster.Unit = "sleeper.service"
	if err := b.spare.Units().Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	if state, err = typ.Observe(t.Context(), look, args); err != nil {
		t.Fatal(err)
	}
	err = typ.Guard(b.spare.Name(), args, state, &world.World{}).Err()
	for _, want := range []string{"would not start at boot", "settings that would be lost at a reboot"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
