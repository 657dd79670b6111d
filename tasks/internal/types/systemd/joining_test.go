package systemd

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The lines are those of genuine etcd, without the fields that do not matter.
func TestOnlyAWaitingLearnerIsRestarted(t *testing.T) {
	lines := map[string]string{
		"3.4":        `2026-12-26 14:59:35.803551 I | etcdmain: etcd Version: 3.4.23`,
		"learner3.4": `raft2026/12/26 14:59:35 INFO: a120324af1972e91 switched to configuration voters=(11328065228696519119) learners=(11610335136823324305)`,
		"applied3.4": `2026-12-26 14:59:35.913907 I | etcdserver: finished applying incoming snapshot at index 26`,
		"ready3.4":   `2026-12-26 14:59:36.631760 I | etcdserver: published {Name:b5 ClientURLs:[http://127.0.0.1:23930]} to cluster 49375a3c982d4c07`,
		"empty":      `{"level":"info","logger":"raft","msg":"9350322d466ab693 switched to configuration voters=()"}`,
		"learner":    `{"level":"info","logger":"raft","msg":"9350322d466ab693 switched to configuration voters=(11328065228696519119) learners=(10615039491748574867)"}`,
		"learner3.7": `{"level":"info","logger":"raft","msg":"a57f96a85794e4fc switched to configuration voters=(9d355f4e8ce901cf) learners=(a57f96a85794e4fc)"}`,
		"voter":      `{"level":"info","logger":"raft","msg":"9350322d466ab693 switched to configuration voters=(10615039491748574867 11328065228696519119)"}`,
		"beside":     `{"level":"info","logger":"raft","msg":"9350322d466ab693 switched to configuration voters=(10615039491748574867) learners=(11328065228696519119)"}`,
		"applying":   `{"level":"info","msg":"applying snapshot","current-snapshot-index":0}`,
		"applied":    `{"level":"info","msg":"applied snapshot","current-snapshot-index":24}`,
		"ready":      `{"level":"info","msg":"published local member to cluster through raft","local-member-id":"9350322d466ab693"}`,
	}
	for _, v := range []string{"3.5.2", "3.5.16", "3.6.16", "3.7.3", "3.8.0"} {
		lines[v] = `{"level":"info","msg":"starting etcd server","local-server-version":"` + v + `","cluster-version":"to_be_decided"}`
	}
	for log, want := range map[string]bool{ // | begins another start; the second one is the task's
		"| 3.4 learner3.4 applied3.4":           true,
		"| 3.4 learner3.4 applied3.4 ready3.4":  false,
		"| empty 3.5.16 learner applied":        true,
		"| empty 3.6.16 learner applied":        true,
		"| empty 3.7.3 learner3.7 applied":      true,
		"3.6.16 ready | 3.6.16 learner applied": true,
		"| 3.6.16 learner applied ready":        false,
		"| 3.6.16 learner":                      false,
		"| 3.6.16 learner applying":             false,
		"| 3.6.16 voter applied":                false,
		"| 3.6.16 beside applied":               false,
		"| 3.6.16 learner applied voter":        false,
		"| 3.6.16 applied":                      false,
		"| learner applied":                     false,
		"| 3.5.2 learner applied":               false,
		"| 3.8.0 learner3.7 applied":            false,
		"3.6.16 learner applied |":              false,
		"| 3.6.16 learner applied | 3.6.16":     false,
	} {
		var entries []conn.JournalEntry
		for i, start := range strings.Split(log, "|") {
			for name := range strings.FieldsSeq(start) {
				entries = append(entries, conn.JournalEntry{Message: lines[name], Invocation: string(rune('a' + i))})
			}
		}
		if got := readJoining(entries, "b").waits(); got != want {
			t.Errorf("%s: got %v, want %v", log, got, want)
		}
	}
}

func TestOnlyANewMemberOfAServiceIsWatched(t *testing.T) {
	service, no := unitArgs{Unit: "etcd.service", State: "started"}, false
	fresh := unitState{Member: true, Initial: "existing", Data: world.Data{Known: true}}
	if !fresh.joins(service) {
		t.Error("a new member is not watched")
	}
	for name, watched := range map[string]bool{
		"a static pod":       fresh.joins(unitArgs{Unit: "etcd.static-pod", State: "started"}),
		"wait = false":       fresh.joins(unitArgs{Unit: "etcd.service", State: "started", Wait: &no}),
		"another unit":       unitState{Initial: "existing", Data: fresh.Data}.joins(service),
		"a first member":     unitState{Member: true, Initial: "new", Data: fresh.Data}.joins(service),
		"a member with data": unitState{Member: true, Initial: "existing", Data: world.Data{Known: true, Present: true}}.joins(service),
		"unknown data":       unitState{Member: true, Initial: "existing"}.joins(service),
	} {
		if watched {
			t.Errorf("%s is watched", name)
		}
	}
}

// joiningHost is a host with a learner that applies its snapshot and becomes ready at these times after its start.
type joiningHost struct {
	conn.Host
	applied, ready time.Duration
	notifies       bool
	begun          time.Time
	restarted      time.Duration
}

func (h *joiningHost) Units() conn.Units { return joiningUnits{host: h} }

func (h *joiningHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{InvocationID: "new"}, nil
}

func (h *joiningHost) Journal(context.Context, conn.JournalQuery) (all []conn.JournalEntry, _ error) {
	for _, line := range []struct {
		at   time.Duration
		text string
	}{
		{0, `"local-server-version":"3.6.16"`},
		{0, "b switched to configuration voters=(10) learners=(11)"},
		{h.applied, `"msg":"applied snapshot"`},
		{h.ready, `"msg":"published local member`},
	} {
		if time.Since(h.begun) >= line.at {
			all = append(all, conn.JournalEntry{Message: line.text, Invocation: "new"})
		}
	}
	return all, nil
}

type joiningUnits struct {
	conn.Units
	host *joiningHost
}

func (u joiningUnits) Start(ctx context.Context, _ string, _ bool) error {
	if u.host.notifies {
		engine.Sleep(ctx, u.host.ready)
	}
	return ctx.Err()
}

func (u joiningUnits) Restart(ctx context.Context, _ string, _ bool) error {
	u.host.restarted = cmp.Or(u.host.restarted, time.Since(u.host.begun))
	return ctx.Err()
}

func TestWhenALearnerIsRestarted(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		host            joiningHost
		restarted, ends time.Duration
	}{
		"it waits":                   {joiningHost{applied: 120 * ms, ready: 7000 * ms, notifies: true}, 200 * ms, 200 * ms},
		"it waits in a simple unit":  {joiningHost{applied: 120 * ms, ready: 7000 * ms}, 200 * ms, 200 * ms},
		"it is ready":                {joiningHost{applied: 140 * ms, ready: 160 * ms, notifies: true}, 0, 160 * ms},
		"it is ready, a simple unit": {joiningHost{applied: 140 * ms, ready: 160 * ms}, 0, 200 * ms},
		"its database is large":      {joiningHost{applied: 4000 * ms, ready: 7000 * ms, notifies: true}, 0, 7000 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, a := &test.host, unitArgs{Unit: "etcd.service", State: "started"}
			h.begun = time.Now()
			hands := engine.Hands{Say: func(string, ...any) {}, Host: h}
			err := startJoining(t.Context(), hands, a, unitState{Invocation: "old", Notifies: h.notifies}, a.runner().Start)
			if ends := time.Since(h.begun); err != nil || h.restarted != test.restarted || ends != test.ends {
				t.Errorf("%s: got a restart at %s, the end at %s and %v, want %s and %s", name, h.restarted, ends, err, test.restarted, test.ends)
			}
		})
	}
}
