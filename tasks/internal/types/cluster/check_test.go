package cluster

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

func TestCheck(t *testing.T) {
	two := cty.NumberIntVal(2)
	for _, c := range []struct {
		typ   *engine.Type
		given map[string]cty.Value
		want  string
	}{
		{membersType(), nil, ""},
		{membersType(), map[string]cty.Value{"api": cty.NumberIntVal(3)}, ""},
		{membersType(), map[string]cty.Value{"api": two}, "argument api: This task type uses the v3 API, not v2. For the v2 API, use the etcd2_* types."},
		{healthType(), map[string]cty.Value{"api": two}, "argument api"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": strs("http://h:2380")}, ""},
		{memberAddType(0), map[string]cty.Value{"name": str("a=b"), "peer_urls": strs("http://h:2380")}, "argument name"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": cty.ListValEmpty(cty.String)}, "at least one peer URL"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": strs("http://h:2380/")}, "http://h:2380/ is not a peer URL"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": strs("h:2380")}, "h:2380 is not a peer URL"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": strs("http://h:1", "http://h:1")}, "given twice"},
		{memberAddType(0), map[string]cty.Value{"name": str("a"), "peer_urls": strs("http://h:1"), "api": two}, "argument api"},
		{memberRemoveType(0), map[string]cty.Value{"id": str("demo-etcd-2")}, `argument id: "demo-etcd-2" is not a member ID`},
		{memberRemoveType(0), map[string]cty.Value{"id": str("0x1609b5a3a078c227")}, ""},
		{memberPromoteType(0), map[string]cty.Value{"id": str("0")}, "argument id"},
	} {
		err := c.typ.Check(args(c.typ, c.given))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %v: got %v, want %q", c.typ.Name, c.given, err, c.want)
		}
	}
}

func TestAccess(t *testing.T) {
	t.Setenv("EMPTY", "")
	for _, c := range []struct {
		name    string
		cluster engine.Cluster
		reach   etcdclient.Reach
		want    string
	}{
		{"no endpoints", engine.Cluster{API: 3}, etcdclient.Reach{}, "there are no endpoints"},

		{"no file", engine.Cluster{Endpoints: []string{"http://h:1"}, TLS: engine.TLS{CAFile: "/no/such"}}, etcdclient.Reach{}, "client certificates: open /no/such"},
		{"no password", engine.Cluster{Endpoints: []string{"http://h:1"}, Auth: engine.Auth{Username: "root"}}, etcdclient.Reach{}, "neither password_env nor password_file"},
		{"unset", engine.Cluster{Endpoints: []string{"http://h:1"}, Auth: engine.Auth{Username: "root", PasswordEnv: "EMPTY"}}, etcdclient.Reach{}, "environment variable EMPTY, which is not set"},
		{"no password file", engine.Cluster{Endpoints: []string{"http://h:1"}, Auth: engine.Auth{Username: "root", PasswordFile: "/no/such"}}, etcdclient.Reach{}, "open /no/such"},
		{"via", engine.Cluster{Endpoints: []string{"http://h:1"}}, etcdclient.Reach{Via: &etcdclient.Via{Name: "bastion"}}, "via host bastion"},
	} {
		_, err := etcdclient.New(engine.Look{Cluster: c.cluster}, c.reach)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q in it", c.name, err, c.want)
		}
	}
}
