package runs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// notedHost keeps run notes in memory, and grants every run lock.
type notedHost struct {
	mu     sync.Mutex
	notes  map[string]string
	isFull bool
}

func (h *notedHost) SwapLease(_ context.Context, _, claim string) (conn.Lease, error) {
	return conn.Lease{Swapped: true, Boot: "boot", Line: claim}, nil
}

func (h *notedHost) ExchangeNotes(_ context.Context, changes map[string]string) ([]string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isFull && len(changes) > 0 {
		return nil, syscall.ENOSPC
	}
	maps.Copy(h.notes, changes)
	return slices.Collect(maps.Values(h.notes)), nil
}

// team is two operators with their own state directories and the same hosts.
type team struct {
	ada, bob *bench
	hosts    map[string]*notedHost
}

func newTeam(t *testing.T) team {
	m := team{newBench(t), newBench(t), map[string]*notedHost{"a": {notes: map[string]string{}}, "b": {notes: map[string]string{}}}}
	m.bob.env.Identity.ID, m.bob.env.Identity.User = "20261122T095600Z-0002", "bob"
	for _, b := range []*bench{m.ada, m.bob} {
		b.env.StateDir = b.state
		b.env.Lease = &Lease{Host: func(_ context.Context, spec engine.HostSpec) (conn.Leaser, error) {
			if b.site.down[spec.Name] {
				return nil, conn.ErrUnreachable
			}
			return m.hosts[spec.Name], nil
		}}
	}
	return m
}

// job returns a playbook with two changes and a rescue.
func (b *bench) job(name string) *engine.Program {
	p := b.program(&engine.Phase{Name: "all", Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}, Rescue: []*engine.Task{b.add("undo", "undone")}})
	p.Name = name
	return p
}

// leaveOpen stops a run at once, after the effect with the key "one".
func (b *bench) leaveOpen(p *engine.Program) {
	ctx, cancel := context.WithCancel(b.t.Context())
	defer cancel()
	b.site.after = func(key string) error {
		if key == "one" {
			cancel()
		}
		return ctx.Err()
	}
	if o := Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}); o.ExitCode() != ExitInterrupted {
		b.t.Fatalf("got %v, want an interruption", o.Err)
	}
	b.site.after = nil
}

// takeOver makes Bob run p, and take over Ada's run.
func (m team) takeOver(p *engine.Program) Outcome {
	return Run(m.bob.t.Context(), p, m.bob.env, nil, RunOptions{StateDir: m.bob.state, TakesOver: []string{m.ada.env.Identity.ID}})
}

// notes describes the notes as Bob reads them.
func (m team) notes() string {
	return strings.Join(lists.Map(ReadNotes(m.bob.t.Context(), m.bob.program(), m.bob.env), func(n Note) string {
		switch {
		case n.IsUnfinished():
			return n.User + " unfinished"
		case n.TakenOverBy != nil:
			return n.User + " taken over by " + n.TakenOverBy.User
		}
		return n.User + " " + n.End
	}), "; ")
}

func TestNoteDescribesRun(t *testing.T) {
	m := newTeam(t)
	p := m.ada.job("replace")
	p.Inputs = []engine.Input{
		{Name: "failed", Value: cty.StringVal("b")},
		{Name: "rejoin", Value: cty.True},
		{Name: "text", Value: cty.StringVal("private-text")},
		{Name: "password", Value: cty.StringVal("c").Mark(engine.Sensitive), Sensitive: true},
	}
	m.ada.leaveOpen(p)
	want(t, "notes", m.notes(), "ada unfinished")
	n := ReadNotes(t.Context(), p, m.bob.env)[0]
	want(t, "note", fmt.Sprint(n.Playbook, n.Members, n.HostVars, n.TrueVars), "replace[b] map[failed:[b]] [rejoin]")
	if stored := fmt.Sprint(m.hosts["a"].notes); strings.Contains(stored, "private-text") {
		t.Errorf("the host has the value of a variable: %s", stored)
	}
	wantCode(t, m.takeOver(m.bob.job("repair")), ExitOK)
	want(t, "notes", m.notes(), "bob ok; ada taken over by bob")
}
