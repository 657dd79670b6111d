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
	err    error       // of each request for notes
	isBusy func() bool // nil if no command runs
}

func (h *notedHost) IsBusy(context.Context) (bool, error) { return h.isBusy != nil && h.isBusy(), nil }

func (h *notedHost) SwapLease(_ context.Context, _, claim string) (conn.Lease, error) {
	return conn.Lease{Swapped: true, Boot: "boot", Line: claim}, nil
}

func (h *notedHost) ExchangeNotes(_ context.Context, changes map[string]string) ([]string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.err != nil {
		return nil, h.err
	}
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

func TestNoteEnds(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(b *bench, p *engine.Program)
		want string
	}{
		"success": {func(b *bench, p *engine.Program) { b.run(p) }, "ada ok"},
		"abort": {func(b *bench, p *engine.Program) {
			b.leaveOpen(p)
			b.abortLast(p)
		}, "ada aborted"},
		"one host has missed the end": {func(b *bench, p *engine.Program) {
			b.leaveOpen(p)
			b.site.down["a"] = true
			b.resume(p)
		}, "ada ok"},
		"no change needed": {func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks = nil
			b.run(p)
		}, ""},
		"backup": {func(b *bench, p *engine.Program) {
			p.Phases[0].Rescue = nil
			for _, t := range p.Phases[0].Tasks {
				t.Type.Independent = true
			}
			b.leaveOpen(p)
		}, ""},
		"first change had no effect": {func(b *bench, p *engine.Program) {
			p.Phases[0].Rescue = nil
			b.failStep("one")
			b.run(p)
		}, "ada undone"},
		"rescued": {func(b *bench, p *engine.Program) {
			b.failStep("two")
			b.run(p)
		}, "ada undone"},
		"failed without a rescue": {func(b *bench, p *engine.Program) {
			p.Phases[0].Rescue = nil
			b.failStep("two")
			b.run(p)
		}, "ada unfinished"},
		"rescued after an earlier phase": {func(b *bench, p *engine.Program) {
			p.Phases = slices.Insert(p.Phases, 0, &engine.Phase{Name: "first", Tasks: []*engine.Task{b.add("zero", "zero")}})
			b.failStep("two")
			b.run(p)
		}, "ada unfinished"},
		"resumed after it was undone": {func(b *bench, p *engine.Program) {
			p.Phases[0].Rescue = nil
			b.failStep("one")
			b.run(p)
			b.site.down["a"] = true
			b.failStep("two")
			b.resume(p)
		}, "ada unfinished"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTeam(t)
			c.do(m.ada, m.ada.job("job"))
			want(t, "notes", m.notes(), c.want)
		})
	}
}

func (b *bench) abortLast(p *engine.Program) Outcome {
	return Abort(b.t.Context(), p, b.env, b.record(), ResumeOptions{StateDir: b.state})
}

func TestNoteOnFullDisks(t *testing.T) {
	for full, notes := range map[string]string{"a": "bob ok; ada taken over by bob", "a b": "ada unfinished"} {
		m := newTeam(t)
		m.ada.leaveOpen(m.ada.job("job"))
		for host := range strings.FieldsSeq(full) {
			m.hosts[host].isFull = true
		}
		wantCode(t, m.takeOver(m.bob.job("repair")), ExitOK)
		want(t, "notes", m.notes(), notes)
		hasWarned := slices.ContainsFunc(m.bob.events, func(e Event) bool { return e.Message == "Run note not written" })
		if hasWarned != (full == "a b") {
			t.Errorf("with full disks on %s: got a warning: %t", full, hasWarned)
		}
	}
}
