package etcdclient

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
)

func TestMayAskAuthStatus(t *testing.T) {
	for _, c := range []struct {
		first, second, agreed string // "" if it is not known
		want                  bool
	}{
		{"3.5.16", "3.4.23", "3.4.0", false},
		{"3.5.16", "", "3.4.0", false},
		{"3.5.16", "3.5.16", "3.4.0", false}, // one may still go back
		{"3.5.16", "", "", false},
		{"3.5.16", "", "3.5.0", true},
		{"3.6.16", "", "", true},
	} {
		cluster := world.Cluster{Members: []world.Member{{Version: c.first}, {Version: c.second}}}
		if got := MayAskAuthStatus(cluster, func() string { return c.agreed }); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
