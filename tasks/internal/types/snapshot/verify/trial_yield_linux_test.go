package verify

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/yield"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// reportingEtcd writes nice value and oom_score_adj of itself, and of each thread of the process that has started it.
const reportingEtcd = `#!/bin/sh
for task in /proc/$$ /proc/$PPID/task/*; do
	echo "$(sed 's/.*) //' "$task/stat" | cut -d' ' -f17),$(cat "$task/oom_score_adj")"
done >"$0.report"
exit 1
`

func TestTrialYields(t *testing.T) {
	for members, wantYield := range []bool{false, true} {
		dir := t.TempDir()
		program := filepath.Join(dir, "etcd")
		if err := os.WriteFile(program, []byte(reportingEtcd), 0o700); err != nil {
			t.Fatal(err)
		}
		q := trialRequest{Snapshot: snaptest.Taken(t), Scratch: filepath.Join(dir, "scratch"), Etcd: program, Members: members}
		failure := onhost.Here(t.Context(), q.chooseVerb(), q, &snaprecord.Trial{})
		report, err := os.ReadFile(program + ".report")
		if err != nil {
			t.Fatal(err, failure)
		}
		got := slices.Compact(strings.Fields(string(report)))
		if !wantYield && !strings.HasPrefix(got[0], "0,") {
			t.Skip("the tests run with another priority")
		}
		if slices.Equal(got, []string{"10,1000"}) != wantYield {
			t.Errorf("with %d members: got %q", members, got)
		}
	}
}

func TestCheckMemory(t *testing.T) {
	machine := yield.Machine{Root: fstest.MapFS{"proc/meminfo": {Data: []byte("MemAvailable: 3145728 kB\n")}}}
	for _, c := range []struct {
		q       trialRequest
		keys    int64
		refused bool
	}{
		{trialRequest{Members: 1, Optional: true}, 500_000, false},
		{trialRequest{Members: 1, Optional: true}, 4_000_000, true},
		{trialRequest{Members: 3, Optional: true}, 500_000, true},
		{trialRequest{Members: 3}, 4_000_000, false},
		{trialRequest{Optional: true}, 40_000_000, false},
	} {
		if err := checkMemory(machine, c.q, dbcheck.Contents{Size: 1 << 30, TotalKeys: c.keys}); (err != nil) != c.refused {
			t.Errorf("%+v with %d keys: got %v", c.q, c.keys, err)
		}
	}
}

func TestKilledTrial(t *testing.T) {
	for name, c := range map[string]struct {
		kills, code, want string
	}{
		"for memory":         {"8", "", codeMemory},
		"for another reason": {"7", "", ""},
		"a damaged snapshot": {"8", dbcheck.CodeCorrupt, dbcheck.CodeCorrupt},
	} {
		counters := &fstest.MapFile{Data: []byte("oom_kill 7\n")}
		q := trialRequest{Scratch: filepath.Join(t.TempDir(), "scratch")}
		_, err := watchMemory(yield.Machine{Root: fstest.MapFS{"proc/vmstat": counters}}, "", q, func() (snaprecord.Trial, error) {
			counters.Data = []byte("oom_kill " + c.kills)
			return snaprecord.Trial{}, errors.Join(os.Mkdir(q.Scratch, 0o700), &onhost.Error{Code: c.code})
		})
		if answer, ok := errors.AsType[*onhost.Error](err); !ok || answer.Code != c.want {
			t.Errorf("killed %s: got %#v, want the code %q", name, err, c.want)
		}
		if _, err := os.Stat(q.Scratch); err == nil {
			t.Errorf("killed %s: the scratch directory is left", name)
		}
	}
	if _, err := reportNoMemory(engine.Hands{}, trialArgs{}, "it was killed"); err == nil {
		t.Error("a test restore that is not optional may be left out")
	}
}

// otherMachine is a host with another boot ID.
type otherMachine struct{ conn.Reader }

func (otherMachine) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte("other\n")}, nil
}

func TestCountMembers(t *testing.T) {
	l := engine.Look{
		Cluster: engine.Cluster{Members: []string{"sandbox", "default"}, PeerURLs: map[string][]string{
			"sandbox": {"http://127.9.9.1:2380"}, "default": {"http://127.0.0.1:2380"}, "spare": {"http://127.9.9.4:2380"},
		}},
		At: func(_ context.Context, host string) (conn.Reader, error) {
			if host == "default" {
				return otherMachine{}, nil
			}
			return snaptest.Here(t), nil
		},
	}
	want := 1
	addresses, _ := net.InterfaceAddrs() // without any, only loopback is tested
	for _, a := range addresses {
		if ip := a.(*net.IPNet).IP; ip.IsGlobalUnicast() {
			l.Cluster.Members, want = append(l.Cluster.Members, "own"), 2
			l.Cluster.PeerURLs["own"] = []string{"https://" + net.JoinHostPort(ip.String(), "2380")}
			break
		}
	}
	if got := countMembersHere(t.Context(), l); got != want {
		t.Errorf("on this machine: got %d, want %d", got, want)
	}
	for host, want := range map[string]int{"default": 1, "spare": 0} {
		if got := countMembersOn(t.Context(), l, host, false); got != want {
			t.Errorf("on %s: got %d, want %d", host, got, want)
		}
	}
}
