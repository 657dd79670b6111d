package restore

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// programmed is a host whose unit starts the program, which says that it is of a
// version; "" stands for a host without the unit.
type programmed struct {
	conn.Reader
	version string
}

func (p programmed) Unit(context.Context, string) (conn.Unit, error) {
	if p.version == "" {
		return conn.Unit{}, conn.ErrNoUnit
	}
	return conn.Unit{ExecStart: [][]string{{"/usr/bin/etcd"}}}, nil
}

func (p programmed) Stat(context.Context, string) (conn.Info, error) {
	if p.version == "none" {
		return conn.Info{}, fs.ErrNotExist
	}
	return conn.Info{Size: 20 << 20}, nil
}

func (p programmed) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte("etcd Version: " + p.version + "\n")}, nil
}

// TestInstalled asks hosts for the version of their program. That wins over the
// version that runs, which counts only where the host cannot tell.
func TestInstalled(t *testing.T) {
	hosts := map[string]string{"new": "3.6.10", "newer": "3.6.9", "empty": "", "broken": "none"}
	l := engine.Look{Cluster: engine.Cluster{Unit: "etcd.service"}, At: func(_ context.Context, name string) (conn.Reader, error) {
		version, ok := hosts[name]
		if !ok {
			return nil, fmt.Errorf("%s: %w", name, conn.ErrUnreachable)
		}
		return programmed{version: version}, nil
	}}
	for _, tc := range []struct {
		hosts, running, lowest string
	}{
		{"new newer", "3.5.0", "3.6.9"},
		{"new empty", "3.5.0", "3.5.0"},
		{"new empty broken silent", "", "3.6.10"},
		{"empty", "", ""},
	} {
		args := cty.ObjectVal(map[string]cty.Value{"hosts": snaptest.Texts(strings.Fields(tc.hosts)...), "running": cty.StringVal(tc.running)})
		state, err := Installed().Observe(t.Context(), l, args)
		if err != nil {
			t.Fatal(err)
		}
		r := Installed().Report(args, state)
		if got := r.GetAttr("lowest").AsString(); got != tc.lowest {
			t.Errorf("%s, with %q running: got %q, want %q; %#v", tc.hosts, tc.running, got, tc.lowest, r)
		}
	}
}

// TestUseOwn chooses who restores by the release of the host's etcdutl.
func TestUseOwn(t *testing.T) {
	for _, tc := range []struct {
		etcdutl      string
		plain, bumps bool
	}{
		{"", false, false},
		{"3.4.27", false, false},
		{"3.5.0", true, false},
		{"3.5.9", true, false},
		{"3.5.10", true, true},
		{"3.5.21-rc.1", true, true},
		{"3.6.0", true, true},
	} {
		tool := &onhost.Tool{Etcdutl: tc.etcdutl}
		if plain, bumps := useHostEtcdutl(tool, false), useHostEtcdutl(tool, true); plain != tc.plain || bumps != tc.bumps {
			t.Errorf("etcdutl %q: got %v, and with a bump %v; want %v, %v", tc.etcdutl, plain, bumps, tc.plain, tc.bumps)
		}
	}
}
