package etcdunit_test

import (
	"slices"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/etcdplay/etcdplay/engine/world"
)

func TestSpellings(t *testing.T) {
	for _, c := range []struct {
		args       []string
		flag, want string
	}{
		{[]string{"-client-cert-auth=1"}, "client-cert-auth", "true"},
		{[]string{"--auto-tls=False"}, "auto-tls", "false"},
		{[]string{"--name", "T"}, "name", "T"},
		{[]string{"--name", "010"}, "name", "010"},
		{[]string{"--quota-backend-bytes=0x10"}, "quota-backend-bytes", "16"},
		{[]string{"--quota-backend-bytes", "-1"}, "quota-backend-bytes", "-1"},
		{[]string{"--listen-peer-urls=HTTP://[::1]:2, http://0.0.0.0:1"}, "listen-peer-urls", "http://[::1]:2,http://0.0.0.0:1"},
		{[]string{"--listen-peer-urls=HTTP://no-port"}, "listen-peer-urls", "HTTP://no-port"},
	} {
		if got, _ := (layout{exec: append([]string{program}, c.args...)}).read(t).Setting(c.flag); got.Value != c.want {
			t.Errorf("%q: got %q, want %q", c.args, got.Value, c.want)
		}
	}
}

// TestInitialClusterAsEtcd compares the parser of the engine, which may not import etcd, with etcd's own.
func TestInitialClusterAsEtcd(t *testing.T) {
	for _, text := range []string{
		"a=http://a:1,", ",a=http://a:1,,b=http://b:1", "a= HTTP://a:1 , b=http://[::1]:1\n", "a=http://a:1,a=https://a:2", "a=http://a:1, ", "a",
	} {
		want, refused := types.NewURLsMap(text)
		got, err := world.ParseInitialCluster(text)
		same := len(got) == len(want) && (err == nil) == (refused == nil)
		for name, urls := range want {
			same = same && slices.Equal(got[name], urls.StringSlice())
		}
		if !same {
			t.Errorf("%q: got %q, %v; want %v, %v", text, got, err, want, refused)
		}
	}
}
