package gather

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/factstest"
	"github.com/etcdplay/etcdplay/tasks/check/internal/wording"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// behindFirewall is a host whose connections to the blocked addresses fail.
type behindFirewall struct {
	conn.Reader
	name    string
	blocked []string // parts of addresses
}

func (h behindFirewall) Name() string { return h.name }

func (h behindFirewall) Dial(_ context.Context, address string) (net.Conn, error) {
	if slices.ContainsFunc(h.blocked, func(part string) bool { return strings.Contains(address, part) }) {
		return nil, errors.New("connection refused")
	}
	c, other := net.Pipe()
	return c, other.Close()
}

// TestJudgeDifferences has three members that serve, and changes their processes or the network between them.
func TestJudgeDifferences(t *testing.T) {
	onLocalhost := func(h *inspect.Host) {
		h.Process.Listeners = inspect.ParseListeners("http://127.0.0.1:2379,http://0.0.0.0:2380")
	}
	unowned := func(unit string) func(h *inspect.Host) {
		return func(h *inspect.Host) { h.Unowned, h.Process.Unit = true, unit }
	}
	for name, c := range map[string]struct {
		change     func(h *inspect.Host) // of the second host
		all        bool                  // or of all
		blocked    []string
		want, says string
	}{
		"healthy":                    {},
		"the client port is blocked": {blocked: []string{":2379"}, want: "note member-differs cluster", says: "c cannot connect to its client URL https://10.0.0.2:2379"},
		"sshd forwards nothing":      {blocked: []string{":"}},
		"a peer port is blocked":     {blocked: []string{"2:2380"}, want: "warning member-differs b, needs network [b]"},
		"one listens on localhost": {
			change: onLocalhost, blocked: []string{"2:2379"}, want: "warning member-differs b, needs settings [b]", says: "does not listen there: listen-client-urls",
		},
		"all listen on localhost":   {change: onLocalhost, all: true, blocked: []string{":2379"}, want: "note member-differs cluster"},
		"a proxy listens for one":   {change: onLocalhost},
		"the unit has no file":      {change: func(h *inspect.Host) { h.Unit.UnitFileState = "transient" }, want: "note repair-refused b", says: "gone after a stop"},
		"started by hand":           {change: unowned("session-1.scope"), want: "warning member-differs b, needs settings [b]", says: "process 7"},
		"no unit, but another one":  {change: func(h *inspect.Host) { unowned("kv.service")(h); h.NoUnit = true }, want: "note member-differs b"},
		"the unit's file is gone":   {change: func(h *inspect.Host) { unowned("etcd.service")(h); h.NoUnit = true }, want: "warning next-start-fails b, needs settings [b]"},
		"the next start is denied":  {change: func(h *inspect.Host) { h.Denied = "it is root's" }, want: "warning next-start-fails b, needs settings [b]"},
		"its database was replaced": {change: func(h *inspect.Host) { h.Lost = "it is gone" }, want: "critical next-start-fails b, replace-member failed=b even_if_healthy=true"},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(3)
			w := newNetwork(engine.Look{}, f.InventoryHosts)
			for i, m := range f.Cluster.Members {
				f.InventoryHosts[i].Member = engine.MemberSpec{PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs}
				seen := &inspect.Host{Process: &proc.Process{PID: 7, Database: proc.File{Inode: 1}, Listeners: inspect.ParseListeners("http://0.0.0.0:2379,http://0.0.0.0:2380")}}
				if c.change != nil && (c.all || i == 1) {
					c.change(seen)
				}
				noteInspection(f.Hosts[i], seen)
				w.arrive(i, behindFirewall{name: m.Host, blocked: c.blocked}, seen)
			}
			for i := range f.Hosts {
				f.Hosts[i].Reach = w.try(t.Context(), i)
			}
			found := diagnose.Judge(f).Findings
			if got := strings.Join(lists.Map(found, oneLine), "\n"); got != c.want {
				t.Fatalf("got  %s\nwant %s", got, c.want)
			}
			if c.says != "" && !strings.Contains(wording.New(diagnose.Judge(f)).Describe(found[0]).Cause, c.says) {
				t.Errorf("it says %q, want %q in it", wording.New(diagnose.Judge(f)).Describe(found[0]).Cause, c.says)
			}
		})
	}
}

// Until its next reload, systemd keeps a masked unit whose files were removed.
func TestRemovedUnitIsNoRival(t *testing.T) {
	for load, want := range map[string]diagnose.Level{"masked": diagnose.Note, "loaded": diagnose.Warning} {
		f := healthy(3)
		h := &hostReader{Host: f.Hosts[0]}
		h.seen = &inspect.Host{
			Unit: conn.Unit{LoadState: load, UnitFileState: "bad"}, Unowned: true, Process: &proc.Process{Unit: "kv.service"},
		}
		if err := h.readUnit(t.Context(), behindFirewall{}, h.seen); err != nil {
			t.Fatal(err)
		}
		noteInspection(h.Host, h.seen)
		if got := diagnose.Judge(f).Findings; len(got) != 1 || got[0].Level != want {
			t.Errorf("%s: got %+v, want a %v", load, got, want)
		}
	}
}

type withoutJournal struct{ conn.Reader }

func (withoutJournal) Journal(context.Context, conn.JournalQuery) ([]conn.JournalEntry, error) {
	return nil, nil
}

// A unit whose program cannot be run has no error in etcd's log. One that was killed once may well come back.
func TestUnitBetweenStarts(t *testing.T) {
	for result, want := range map[string]bool{"exit-code": false, "signal": true} {
		f := healthy(3)
		h := &hostReader{Host: f.Hosts[0]}
		h.seen = &inspect.Host{Unit: conn.Unit{ActiveState: "activating", SubState: "auto-restart", Result: result}}
		if err := h.readUnit(t.Context(), withoutJournal{}, h.seen); err != nil || h.Runs() != want {
			t.Errorf("%s: got runs %t, %v, want %t", result, h.Runs(), err, want)
		}
	}
}

func healthy(n int) facts.Facts { return factstest.Healthy(n, time.Now()) }

// oneLine is a finding with what ends it, in one line.
func oneLine(f *diagnose.Finding) string {
	text := fmt.Sprintf("%s %s %s", f.Level, f.Code, f.About)
	if f.Need != "" {
		text += fmt.Sprintf(", needs %s %v", f.Need, f.Hosts)
	}
	for _, r := range f.Remedies {
		text += ", " + strings.Join(append([]string{r.Playbook}, r.Vars...), " ")
		if r.Manual {
			text += " by hand"
		}
	}
	return text
}
