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

func TestDropOtherClusters(t *testing.T) {
	at := func(url string) engine.MemberSpec { return engine.MemberSpec{PeerURLs: []string{url}} }
	specs := []engine.HostSpec{{Name: "a", Member: at("http://a:2382")}, {Name: "b", Member: at("http://b:2382")}}
	for name, c := range map[string]struct {
		urlOfA, unit, url string
		isKept            bool
	}{
		"another cluster":   {"http://a:2382", "etcd.service", "http://b:2380", false},
		"an unusual unit":   {"http://a:2382", "etcd.service", "http://b:2382", true},
		"a changed port":    {"http://a:2382", "etcd-events.service", "http://b:2380", true},
		"a changed address": {"http://a:2382", "etcd.service", "http://old:2382", true},
		"all ports changed": {"http://a:2380", "etcd.service", "http://b:2380", true},
	} {
		found := map[string]engine.Installation{"a": {Unit: "etcd-events.service", Member: at(c.urlOfA)}, "b": {Unit: c.unit, Member: at(c.url)}}
		unread := map[string]error{}
		DropOtherClusters(found, unread, specs)
		if !found["a"].HasMember() || found["b"].HasMember() != c.isKept || (unread["b"] == nil) != c.isKept {
			t.Errorf("%s: got %v, want b kept: %t", name, found, c.isKept)
		}
	}
}
