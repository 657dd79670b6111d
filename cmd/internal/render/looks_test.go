package render

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// TestLooks shows a long look of a plan that is being made, on a terminal and in a
// log.
func TestLooks(t *testing.T) {
	at := time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)
	show := func(live bool) string {
		var err bytes.Buffer
		l := &Looks{Screen: &Screen{Out: &err, Err: &err, Live: live, Width: 120}, Doing: "planning"}
		look := func(name string, after, long time.Duration) {
			e := &runs.Entry{Name: name, Host: "demo-etcd-1"}
			begun := at.Add(after)
			l.Event(runs.Event{Kind: runs.TaskStart, Time: begun, Entry: e})
			l.Event(runs.Event{Kind: runs.TaskProgress, Time: begun, Message: "checking /backup.db"})
			l.Event(runs.Event{Kind: runs.TaskProgress, Time: begun.Add(long), Done: 1 << 20, Total: 4 << 20})
			l.Tick(begun.Add(long))
			l.Event(runs.Event{Kind: runs.TaskEnd, Time: begun.Add(long), Entry: e})
			l.Tick(begun.Add(long))
		}
		look("task.quick", 0, 100*time.Millisecond)
		look("task.offered_here", time.Second, 42*time.Second)
		return err.String()
	}
	const line = "task.offered_here  on demo-etcd-1  42s  1048576 of 4194304 bytes  checking /backup.db"
	for live, lines := range map[bool]int{true: 3, false: 1} {
		got := show(live)
		if !strings.Contains(got, line) || strings.Contains(got, "task.quick") {
			t.Errorf("live %v: got %q", live, got)
		}
		if n := strings.Count(got, "planning") + strings.Count(got, line); n != lines {
			t.Errorf("live %v: %d lines, want %d: %q", live, n, lines, got)
		}
	}
}
