package site

import (
	"cmp"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func TestChooseMember(t *testing.T) {
	installed := func(unit, dir, name, url string) engine.Installation {
		return engine.Installation{Unit: unit, DataDir: dir, Member: engine.MemberSpec{Name: name, PeerURLs: []string{url}}}
	}
	there := []engine.Installation{
		installed("etcd.service", "/main", "a", "http://h:2380"),
		installed("etcd-events.service", "/events", "b", "http://h:2382"),
		installed("etcd2.service", "/main", "a", "http://old:2380"),
	}
	for _, c := range []struct{ name, url, want string }{
		{"a", "https://h:2382", "etcd-events.service"},
		{"b", "http://new:2382", "etcd-events.service"},
		{"a", "http://old:2380", "etcd.service"},
		{"c", "http://new:2380", ""},
	} {
		got := cmp.Or(chooseMember(engine.MemberSpec{Name: c.name, PeerURLs: []string{c.url}}, there[0], there), &engine.Installation{})
		if got.Unit != c.want {
			t.Errorf("%s at %s: got %q, want %q", c.name, c.url, got.Unit, c.want)
		}
	}
}
