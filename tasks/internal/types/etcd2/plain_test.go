package etcd2

import (
	"errors"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
)

func TestProxyOf(t *testing.T) {
	for _, c := range []struct {
		argv, env string
		kind      string // "" for none
		endpoints string
		needs     string
	}{
		{"/usr/bin/etcd --name=a", "ETCD_DATA_DIR=/d", "", "", ""},
		{"/usr/bin/etcd", "ETCD_PROXY=off", "", "", ""},
		{"/usr/bin/etcd", "ETCD_PROXY=on;ETCD_DATA_DIR=/d;ETCD_INITIAL_CLUSTER=a=http://a:2380", "v2 proxy", "a=http://a:2380", "/d/proxy/cluster"},
		{"/usr/bin/etcd --proxy readonly --data-dir=/e", "", "v2 proxy", "", "/e/proxy/cluster"},
		{"/usr/lib/coreos/etcd-wrapper $ETCD_OPTS", "ETCD_OPTS=--proxy=on", "v2 proxy", "", "its data directory/proxy/cluster"},
		{"/usr/bin/etcd grpc-proxy start --endpoints=a:2379,b:2379", "", "grpc-proxy", "a:2379,b:2379", "set --endpoints to"},
		{"/usr/bin/etcd gateway start --endpoints a:2379", "", "gateway", "a:2379", "never follows"},
		{"/usr/sbin/nginx", "", "", "", ""},
	} {
		env := map[string]string{}
		for e := range strings.SplitSeq(c.env, ";") {
			name, value, _ := strings.Cut(e, "=")
			env[name] = value
		}
		got := detectProxy(conn.Unit{Name: "u", ExecStart: [][]string{strings.Fields(c.argv)}}, env)
		switch {
		case got == nil && c.kind != "":
			t.Errorf("%s: not told as a %s", c.argv, c.kind)
		case got != nil && (got.Kind != c.kind || got.Endpoints != c.endpoints || !strings.Contains(got.Needs, c.needs)):
			t.Errorf("%s: got %+v", c.argv, *got)
		}
	}
}

func TestUnforced(t *testing.T) {
	w := &world.Cluster{
		Known: true, Unit: "etcd.service", Members: []world.Member{{ID: "a", Name: "a", Host: "h1"}},
		Inventory: map[string][]string{"h1": {"u1"}, "h2": {"u2"}, "h3": {"u3"}},
	}
	for _, c := range []struct {
		name  string
		found map[string]forceSetting
		holds bool
		text  string
	}{
		{"nobody looked", nil, true, "is not set"},
		{"clean", map[string]forceSetting{"h1": {}, "h2": {}}, true, "is not set"},
		{"at a member", map[string]forceSetting{"h1": {By: "ETCD_FORCE_NEW_CLUSTER=true"}}, false, "on h1 would force"},
		{"at the new one", map[string]forceSetting{"h1": {}, "h2": {By: "--force-new-cluster"}}, false, "on h2 would force"},
		{"not told", map[string]forceSetting{"h1": {Why: "host is unreachable"}}, false, "cannot determine whether etcd.service on h1 would force"},
		{"elsewhere", map[string]forceSetting{"h3": {By: "x", Why: "y"}}, true, "is not set"},
	} {
		q := checkUnforced(c.found, w, []string{"u2"})
		if q.Holds != c.holds || !strings.Contains(q.Text, c.text) || q.Holds == (q.Help != "") {
			t.Errorf("%s: got %+v", c.name, q)
		}
	}
}

func TestChecks(t *testing.T) {
	three := 3
	for _, c := range []struct {
		name string
		err  error
		arg  string // "" for none
	}{
		{"a good addition", checkAdd(addArgs{Name: "a", PeerURLs: []string{"http://a:2380"}}), ""},
		{"no name", checkAdd(addArgs{PeerURLs: []string{"http://a:2380"}}), "name"},
		{"a name with a comma", checkAdd(addArgs{Name: "a,b", PeerURLs: []string{"http://a:2380"}}), "name"},
		{"no URL", checkAdd(addArgs{Name: "a"}), "peer_urls"},
		{"API 3", v2client.Reach{API: &three}.Check(), "api"},
	} {
		got := ""
		if wrong, ok := errors.AsType[*engine.ArgError](c.err); ok {
			got = wrong.Arg
		}
		if got != c.arg || c.arg == "" && c.err != nil {
			t.Errorf("%s: got %v, want %q", c.name, c.err, c.arg)
		}
	}
}
