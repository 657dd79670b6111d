package world

import (
	"strings"
	"testing"
)

func TestMayJoin(t *testing.T) {
	c := clusterOf([]kind{up, up})
	c.Members = append(c.Members, Member{ID: "a2", PeerURLs: []string{"http://x:1", "http://x:2"}, Given: "m2", Learner: true})
	good := InitialCluster(c.Members)
	if want := "m0=http://127.0.0.1:2380,m1=http://127.0.0.2:2380,m2=http://x:1,m2=http://x:2"; good != want {
		t.Fatalf("got %s, want %s", good, want)
	}
	if v := c.MayJoin("m2", good, "existing"); !v.OK() {
		t.Fatalf("refused: %v", v.Err())
	}
	for _, x := range []struct{ name, initial, state, want string }{
		{"m2", good, "new", `initial-cluster-state is "new"`},
		{"m9", good, "existing", "own name m9"},
		{"m2", "d" + good, "existing", `gives member a0 (m0) the name "dm0"`},
		{"m2", good + ",m3=http://y:1", "existing", "has 4 members, but the member list has 3"},
		{"m2", strings.Replace(good, "x:1", "z:1", 1), "existing", "no member with the peer URLs of a2 (m2) (http://x:1,http://x:2)"},
		{"m2", "m0", "existing", `"m0", which is not name=url`},
		{"m2", good + ",=http://y:1", "existing", `"=http://y:1", which is not name=url`},
		{"m2", good + ",m3=", "existing", `"m3=", which is not name=url`},
		{"m2", "a=u,b=u", "existing", "gives the peer URL u to both a and b"},
	} {
		err := c.MayJoin(x.name, x.initial, x.state).Err()
		if err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s %s: got %v, want %q in it", x.initial, x.state, err, x.want)
		}
	}
}

func TestMayConfigure(t *testing.T) {
	c := clusterOf([]kind{up})
	for state, want := range map[string]bool{"existing": true, "new": false, "": false} {
		if got := c.MayConfigure(state).OK(); got != want {
			t.Errorf("%q: got %v, want %v", state, got, want)
		}
		if !(&Cluster{}).MayConfigure(state).OK() {
			t.Errorf("%q: a cluster that is not running was taken to contradict a new one", state)
		}
	}
}

func TestMayStartNew(t *testing.T) {
	c := clusterOf([]kind{up, up, up})
	for i := range c.Members {
		c.Members[i].Host = c.Members[i].Name
	}
	c.Members = append(c.Members, Member{ID: "a9", Host: "m9", Learner: true})
	empty := Data{Known: true}
	for _, x := range []struct {
		name, host, state string
		data              Data
		want              bool
	}{
		{"a member that joins", "m9", "existing", empty, true},
		{"a member that joins with new", "m9", "new", empty, false},
		{"a member that joins without the setting", "m9", "", empty, false},
		{"a host without a member", "m7", "", empty, false},
		{"one of the first members", "m2", "new", empty, true},
		{"with data", "m9", "new", Data{Known: true, Present: true}, true},
		{"with unknown data", "m9", "new", Data{}, true},
	} {
		if got := c.MayStartNew(x.host, "etcd.service", x.state, x.data).OK(); got != x.want {
			t.Errorf("%s: got %v, want %v", x.name, got, x.want)
		}
	}
}

func FuzzParseInitialCluster(f *testing.F) {
	f.Add("a=u,b=u2,a=u3")
	f.Add("=,")
	f.Add("a=u,,b=u2,") // etcd skips empty entries
	f.Fuzz(func(t *testing.T, text string) {
		given, err := ParseInitialCluster(text)
		if err != nil {
			return
		}
		n := 0
		for name, urls := range given {
			if name == "" {
				t.Errorf("%q: a name is empty", text)
			}
			n += len(urls)
		}
		if n != len(strings.FieldsFunc(text, func(r rune) bool { return r == ',' })) {
			t.Errorf("%q: got %d URLs", text, n)
		}
	})
}
