package snapshot

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// TestPreferred gives the members of clusters, by host a, b and c, and the order in
// which a snapshot is tried to be taken of them.
func TestPreferred(t *testing.T) {
	healthy := func(host string) world.Member {
		return world.Member{ID: host, Host: host, Health: world.Healthy, Revision: 9}
	}
	behind := func(host string, revision int64) world.Member {
		return world.Member{ID: host, Host: host, Health: world.Unhealthy, Revision: revision}
	}
	full := healthy("a")
	corrupt := healthy("corrupt")
	corrupt.Host = "a"
	alarms := []world.Alarm{{Member: "a", Kind: world.NoSpace}, {Member: "corrupt", Kind: world.Corrupt}}
	learner := healthy("b")
	learner.Learner = true
	for _, tc := range []struct {
		name    string
		leader  string
		members []world.Member
		want    string
	}{
		{"all healthy", "a", []world.Member{healthy("a"), healthy("b"), healthy("c")}, "a b c"},
		{"the first down", "b", []world.Member{behind("a", 0), healthy("b"), healthy("c")}, "c b a"},
		{"the first behind", "c", []world.Member{behind("a", 5), healthy("b"), healthy("c")}, "b c a"},
		{"the first full", "c", []world.Member{full, healthy("b"), healthy("c")}, "a b c"},
		{"the first corrupt", "c", []world.Member{corrupt, healthy("b"), healthy("c")}, "b c a"},
		{"a learner", "c", []world.Member{behind("a", 0), learner, healthy("c")}, "c b a"},
		{"no quorum", "", []world.Member{behind("a", 5), behind("b", 0), behind("c", 7)}, "c a b"},
		{"nobody answers", "", nil, "a b c"},
	} {
		var got []string
		for _, c := range rankHosts([]string{"a", "b", "c"}, world.Cluster{Known: true, Leader: tc.leader, Members: tc.members, Alarms: alarms}) {
			got = append(got, c.Host)
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %v, want %s", tc.name, got, tc.want)
		}
	}
	foreign := world.Cluster{Members: []world.Member{healthy("b")}, Why: "another cluster"}
	if got := rankHosts([]string{"a", "b"}, foreign)[0]; got.Host != "a" || got.Healthy {
		t.Errorf("members of another cluster count: %+v", got)
	}
}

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
		args := cty.ObjectVal(map[string]cty.Value{"hosts": texts(strings.Fields(tc.hosts)...), "running": text(tc.running)})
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

// TestKubernetes takes snapshots with one key each, of Kubernetes or not.
func TestKubernetes(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	s.fill(t, 3)
	c := s.dial(t)
	for _, tc := range []struct {
		key, value string
		want       bool
	}{
		{"/registry/pods/default/web", "{}", true},
		{"/kubernetes.io/namespaces/default", "k8s\x00\n\x0f", true},
		{"/tenant-a/secrets/default/token", "k8s:enc:aescbc:v1:key1:", true},
		{"registry/", strings.Repeat("/registry/", 1000), false},
		{"k8s\x00", "k8s", false},
	} {
		put, err := c.Put(t.Context(), tc.key, tc.value)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Compact(t.Context(), put.Header.Revision, clientv3.WithCompactPhysical()); err != nil { // removes earlier cases
			t.Fatal(err)
		}
		path := t.TempDir() + "/backup.db"
		s.save(t, path)
		got, err := inspectSnapshot(t.Context(), "", path, false)
		if err != nil || got.Kubernetes != tc.want || strings.Contains(strings.Join(listWarnings(got), " "), "raise the revision") != tc.want {
			t.Errorf("with %q: got %v, %v, %v; want %v", tc.key, got.Kubernetes, listWarnings(got), err, tc.want)
		}
		if _, err := c.Delete(t.Context(), tc.key); err != nil {
			t.Fatal(err)
		}
	}
}
