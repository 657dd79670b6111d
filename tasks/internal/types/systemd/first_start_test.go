package systemd_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
)

func TestFirstStartIsTriedInThePlan(t *testing.T) {
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Spares: 1, Debian: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	b := &bench{box: box}
	if b.spare, err = box.Host(t.Context(), box.Hosts()[0].Name); err != nil {
		t.Fatal(err)
	}
	l := engine.Look{
		Host: b.spare, Cluster: engine.Cluster{Unit: "new.service", DataDir: "/var/lib/etcd"},
		AtNow: func(context.Context, string) (conn.Reader, error) { return b.spare, nil },
	}
	args := enginetest.Args(systemd.Unit(), map[string]cty.Value{"unit": cty.StringVal("new.service"), "state": cty.StringVal("started")})
	for _, c := range []struct {
		flags   string
		other   world.Member
		planned world.Host
		want    string
	}{
		{want: "<nil>"},
		{flags: "--no-such-flag", want: "does not support --no-such-flag"},
		{flags: "--no-such-flag", planned: world.Host{RunsCommand: true}, want: "<nil>"},
		{flags: "--heartbeat-interval=5000", want: "heartbeat-interval"},
		{flags: "--data-dir=/srv/other", want: "/srv/other"},
		{other: world.Member{Version: "3.4.23"}, want: "could not join"},
		{other: world.Member{PeerURLs: []string{"https://127.0.0.1:1"}}, want: "would use http"},
	} {
		b.write(t, "/etc/systemd/system/new.service", "[Service]\nExecStart=/usr/bin/etcd --name=new --data-dir=/var/lib/etcd "+c.flags+"\n")
		if err := b.spare.Units().Reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		w := &world.World{
			Cluster: world.Cluster{Known: true, Members: []world.Member{c.other, {Host: b.spare.Name(), Planned: "task.add"}}},
			Hosts:   map[string]*world.Host{b.spare.Name(): &c.planned},
		}
		if got := fmt.Sprint(systemd.Unit().Precheck(t.Context(), l, args, w)); !strings.Contains(got, c.want) {
			t.Errorf("%q beside %v: got %s, want %s", c.flags, c.other.Version, got, c.want)
		}
	}
}
