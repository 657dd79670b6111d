package proc

import (
	"slices"
	"strings"
	"testing"
)

// TestBuiltInEtcd finds the flags of a sandbox's etcd in a program that go build has made.
func TestBuiltInEtcd(t *testing.T) {
	h := parseHost("complete\nprocess 7" + strings.Repeat(" 0", 20) + "\nargv etcdplay\x01sandbox\x01etcd\x01--\x01--name=a\nlink 5 /0.wal\nlistens 00000000:094B")
	if want := []string{"etcdplay", "--name=a"}; len(h.Processes) != 1 || !slices.Equal(h.Processes[0].Argv, want) {
		t.Errorf("got %+v, want %q", h.Processes, want)
	}
}

func TestWildcardsOfASandbox(t *testing.T) {
	for mapped, want := range map[string]string{
		"http://[::ffff:127.9.9.2]:2380":                       "http://0.0.0.0:2380",
		"http://[::ffff:127.9.9.2]:12379":                      "http://0.0.0.0:2379",
		"https://[0::ffff:127.9.9.2]:4001,http://127.9.9.2:80": "https://[::]:4001,http://127.9.9.2:80",
	} {
		if got := restoreWildcards(mapped); got != want {
			t.Errorf("%s: got %s, want %s", mapped, got, want)
		}
	}
}
