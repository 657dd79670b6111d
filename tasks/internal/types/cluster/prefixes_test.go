package cluster

import (
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// TestLargestPrefixes: each list of keys is named by what it has in common, as far as that
// says something.
func TestLargestPrefixes(t *testing.T) {
	many := func(n int, format string) (keys []string) {
		for i := range n {
			keys = append(keys, fmt.Sprintf(format, i))
		}
		return keys
	}
	for _, x := range []struct {
		name  string
		keys  []string
		large string // what begins with it is a hundred times as large as the others
		want  string // the first prefixes, and how many keys they have
	}{
		{"resources of Kubernetes", append(append(many(600, "/registry/events/ns-%[1]d/e%[1]d"), many(200, "/registry/pods/ns-%[1]d/p%[1]d")...), many(150, "/registry/leases/kube-node-lease/n%d")...), "", "/registry/events/ 600, /registry/pods/ 200, /registry/leases/kube-node-lease/ 150"},
		{"one namespace", append(many(300, "/registry/events/prod/e%d"), many(40, "/registry/events/ns%[1]d/e%[1]d")...), "", "/registry/events/prod/ 300"},
		{"a resource with few large values", append(many(900, "/registry/pods/a/p%d"), many(50, "/registry/secrets/ns-%[1]d/s%[1]d")...), "/registry/secrets/", "/registry/secrets/ 50, /registry/pods/a/ 900"},
		{"colons", append(many(500, "app:user:%d"), many(30, "app:session:%d")...), "", "app:user: 500, app:session: 30"},
		{"numbers", append(many(500, "user%d"), many(100, "key%05d")...), "", "user 500, key 100"},
		{"words", append(many(50, "cache-entry-%d"), "config"), "", "cache-entry- 50, config 1"},
		{"nothing in common", many(50, "%x-"), "", " 50"},
		{"no text", many(50, "\x00\xff/%d"), "", `"\x00\xff/" 50`},
		{"no keys", nil, "", ""},
	} {
		t.Run(x.name, func(t *testing.T) {
			tree := keyTree{}
			for _, key := range x.keys {
				tree.add(key, 1, 1)
			}
			found := tree.findLargest(func(groups []*keyGroup) {
				for _, g := range groups {
					sum := 0.0
					for _, key := range g.samples {
						if x.large != "" && strings.HasPrefix(key, x.large) {
							sum += 99 * 100
						}
						sum += 100
					}
					g.size = sum / float64(max(len(g.samples), 1))
				}
			})
			var got []string
			for _, p := range found {
				got = append(got, fmt.Sprintf("%s %d", p.Prefix, p.Keys))
			}
			if text := strings.Join(got, ", "); !strings.HasPrefix(text, x.want) || x.want == "" && text != "" {
				t.Errorf("got %q, want %q", text, x.want)
			}
		})
	}
}

// TestKeyWithHistory: a small group with one key that is written to all the time is found by
// that key, also if the key stands for others that were not read.
func TestKeyWithHistory(t *testing.T) {
	tree := keyTree{}
	for i := range 5000 {
		tree.add(fmt.Sprintf("/app/user/%d", i), 1, 3)
	}
	tree.add("/app/lock/scheduler", 100_000, 3)
	tree.separate(tree.hot[0], 1000)
	found := tree.findLargest(func(groups []*keyGroup) {
		for _, g := range groups {
			g.size = 100
		}
	})
	if len(found) != 2 || found[0] != (PrefixSpace{"/app/lock/scheduler", 1, 1000, 100_000_000}) || found[1].Prefix != "/app/user/" || found[1].Keys != 15_000 {
		t.Errorf("got %+v", found)
	}
}

func TestCountWrites(t *testing.T) {
	kv := &mvccpb.KeyValue{CreateRevision: 100, ModRevision: 200, Version: 51}
	for since, want := range map[int64]float64{0: 51, 100: 51, 150: 26, 200: 1, 300: 1} {
		if got := countWrites(kv, since); got != want {
			t.Errorf("since %d: got %v, want %v", since, got, want)
		}
	}
}
