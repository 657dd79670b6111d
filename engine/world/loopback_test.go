package world

import (
	"testing"
)

func TestLoopbackPeers(t *testing.T) {
	for _, c := range []struct {
		listed, added string
		refused       bool
	}{
		{"http://localhost:2380", "http://10.0.0.2:2380", true},
		{"https://[::1]:2380", "https://db2:2380", true},
		{"http://0.0.0.0:2380", "http://10.0.0.2:2380", true},
		{"http://127.0.1.1:2380", "http://10.0.0.2:2380", true},
		{"http://10.0.0.1:2380", "http://localhost:2380", true},
		{"http://127.9.9.1:2380", "http://127.9.9.2:2380", false},
		{"http://127.9.9.1:2380", "http://spare.example.org:2380", false},
		{"http://spare.example.org:2380", "http://127.9.9.1:2380", false},
		{"http://db1:2380", "http://localhost:2380", true},
		{"http://localhost:2380", "http://localhost:22380", false},
		{"http://10.0.0.1:2380", "http://10.0.0.2:2380", false},
	} {
		one := Cluster{Known: true, Members: []Member{{ID: "1", Name: "a", PeerURLs: []string{c.listed}, Health: Healthy}}}
		if v := one.MayAdd(Addition{Name: "b", PeerURLs: []string{c.added}, Learner: true}); v.OK() == c.refused {
			t.Errorf("%+v: got %v for the addition", c, v.Err())
		}
		if got := CheckLoopbackPeers("a=" + c.listed + ",b=" + c.added); (got != nil) != c.refused {
			t.Errorf("%+v: got %v for the restore", c, got)
		}
		if got := CheckLoopbackPeers("a=" + c.listed); got != nil {
			t.Errorf("%s alone: got %v, want no refusal", c.listed, got)
		}
	}
}
