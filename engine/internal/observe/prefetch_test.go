package observe

import (
	"context"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/maxage"
)

// askedHost is a host with a few files, which counts how often it is asked.
type askedHost struct {
	conn.Reader
	files  map[string]string
	inode  uint64 // of programs
	trips  int
	starts int // of programs
}

func (*askedHost) Name() string { return "h" }

func (h *askedHost) Unit(context.Context, string) (conn.Unit, error) { return conn.Unit{}, nil }

func (h *askedHost) Query(context.Context, conn.Command) (conn.Result, error) {
	h.starts++
	return conn.Result{Stdout: []byte{byte(h.inode)}}, nil
}

func (h *askedHost) Glance(_ context.Context, all []*conn.Glance) {
	h.trips++
	for _, g := range all {
		text, ok := h.files[g.Path]
		switch {
		case !ok:
			g.Err = fs.ErrNotExist
		case g.What == conn.ReadFile:
			g.Data = []byte(text)
		default:
			g.Info = conn.Info{Path: g.Path, Inode: h.inode, Size: int64(len(text))}
		}
	}
}

// readOn reads files, of which each names the next one, and returns the text of the last.
func readOn(t *testing.T, l *Observation, file string) string {
	t.Helper()
	for {
		text, err := l.ReadFile(t.Context(), file)
		if err != nil {
			t.Fatal(err)
		}
		next, more := strings.CutPrefix(string(text), "next ")
		if !more {
			return next
		}
		file = next
	}
}

// TestPrefetchFiles holds that a look asks at once for what the one before has needed, gets what is
// there now, and never the same answer twice.
func TestPrefetchFiles(t *testing.T) {
	host := &askedHost{files: map[string]string{"/a": "next /b", "/b": "next /c", "/c": "old"}}
	kept := &engine.Kept{}
	look := func(task, want string, trips int) *Observation {
		t.Helper()
		host.trips = 0
		l := Begin(kept, host, task, ForRun)
		if _, err := l.Unit(t.Context(), "etcd.service"); err != nil {
			t.Fatal(err)
		}
		if got := readOn(t, l, "/a"); got != want || host.trips != trips {
			t.Errorf("%s: got %q in %d trips, want %q in %d", task, got, host.trips, want, trips)
		}
		l.End()
		return l
	}
	look("task.one", "old", 3)
	host.files["/c"] = "new"
	l := look("task.one", "new", 1)
	host.files["/c"] = "newer"
	if got := readOn(t, l, "/c"); got != "newer" {
		t.Errorf("asked again in the same look: got %q", got)
	}
	look("task.two", "newer", 1) // which looks at the same unit
	host.files["/b"], host.files["/d"] = "next /d", "elsewhere"
	look("task.one", "elsewhere", 2)
}

// TestFixedAnswers holds that a program is asked for its version once, as long as its file is the
// same, and that what a script says is not relied on.
func TestFixedAnswers(t *testing.T) {
	host := &askedHost{files: map[string]string{"/etcd": strings.Repeat("x", largeFile+1), "/script": "#!/bin/sh"}, inode: 1}
	kept := &engine.Kept{}
	for _, c := range []struct {
		name    string
		program string
		purpose Purpose
		inode   uint64
		starts  int
	}{
		{"in a plan", "/etcd", ForPlan, 1, 1},
		{"in the run", "/etcd", ForRun, 1, 1},
		{"another file", "/etcd", ForRun, 2, 2},
		{"again", "/etcd", ForRun, 2, 2},
		{"in another plan", "/etcd", ForPlan, 2, 3},
		{"a script", "/script", ForRun, 2, 4},
		{"the script again", "/script", ForRun, 2, 5},
	} {
		host.inode = c.inode
		r, err := Begin(kept, host, "task.x", c.purpose).Query(t.Context(), conn.Command{Argv: []string{c.program, "--version"}, Fixed: true})
		if err != nil || r.Stdout[0] != byte(c.inode) || host.starts != c.starts {
			t.Errorf("%s: got %v, %v after %d starts, want %d after %d", c.name, r.Stdout, err, host.starts, c.inode, c.starts)
		}
	}
}

// slowHost answers each question after a second, with the state that it has then.
type slowHost struct {
	conn.Reader
	state   atomic.Int64
	queries atomic.Int64 // that are not brief
}

func (*slowHost) Name() string { return "h" }

func (h *slowHost) answer() int64 {
	time.Sleep(time.Second)
	return h.state.Load()
}

func (h *slowHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{MainPID: int(h.answer())}, nil
}

func (h *slowHost) FreeBytes(context.Context, string) (uint64, error) { return uint64(h.answer()), nil }

func (h *slowHost) Query(_ context.Context, c conn.Command) (conn.Result, error) {
	if !c.Brief {
		h.queries.Add(1)
	}
	return conn.Result{ExitCode: int(h.answer())}, nil
}

func (h *slowHost) Glance(_ context.Context, all []*conn.Glance) {
	size := h.answer()
	for _, g := range all {
		g.Info.Size = size
	}
}

// TestPrefetchCalls holds that a look of the run confirms in one trip what the plan has read in several, with
// new answers, and that it runs no other program unasked.
func TestPrefetchCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, host, kept := t.Context(), &slowHost{}, &engine.Kept{}
		read := func(l *Observation, state int64, trips time.Duration) {
			t.Helper()
			host.state.Store(state)
			begun := time.Now()
			u, _ := l.Unit(ctx, "etcd.service") // the host has no errors
			i, _ := l.Stat(ctx, "/a")
			r, _ := l.Query(ctx, conn.Command{Argv: []string{"id"}, Brief: true})
			free, _ := l.FreeBytes(ctx, "/")
			got, took := [...]int64{int64(u.MainPID), i.Size, int64(r.ExitCode), int64(free)}, time.Since(begun)/time.Second
			if got != [...]int64{state, state, state, state} || took != trips {
				t.Errorf("got %v in %d trips, want %d in %d", got, took, state, trips)
			}
		}
		plan := Begin(kept, host, "task.x", ForPlan)
		read(plan, 1, 4)
		_, _ = plan.Query(ctx, conn.Command{Argv: []string{"sha256sum"}})
		plan.End()
		run := Begin(kept, host, "task.x", ForRun)
		read(run, 2, 1)
		read(run, 3, 4) // it waits for a change
		run.End()
		if got := host.queries.Load(); got != 1 {
			t.Errorf("the other program ran %d times, want once", got)
		}
	})
}

// TestPrefetchAges holds that a task which has waited does not get what was there before.
func TestPrefetchAges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, kept := &slowHost{}, &engine.Kept{}
		for range 2 {
			o := Begin(kept, host, "task.x", ForRun)
			o.Prefetch(t.Context())
			time.Sleep(time.Second + maxage.Prefetched)
			want := host.state.Add(1)
			i, _ := o.Stat(t.Context(), "/a") // the host has no errors
			free, _ := o.FreeBytes(t.Context(), "/")
			if i.Size != want || int64(free) != want {
				t.Errorf("got the states %d and %d, want %d", i.Size, free, want)
			}
			o.End()
		}
	})
}
