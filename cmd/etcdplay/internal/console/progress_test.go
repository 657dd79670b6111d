package console

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// stream is stdout or stderr of a command.
type stream struct {
	mu   sync.Mutex
	text string
}

func (s *stream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text += string(p)
	return len(p), nil
}

// take returns what was written since the last call.
func (s *stream) take() (text string) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	text, s.text = s.text, ""
	return text
}

// working is the console of a command that has begun. Its methods let time pass, so they need a synctest bubble.
type working struct {
	*Console
	t              *testing.T
	stdout, stderr stream
}

func beginCommand(t *testing.T, args []string, environ ...string) *working {
	w := &working{t: t}
	w.Console = New(args, strings.NewReader(""), &w.stdout, &w.stderr, environ)
	t.Cleanup(w.FillSilences("etcdplay check"))
	return w
}

// wantLines fails unless stderr gets exactly these lines within the time. It ignores their indentation.
func (w *working) wantLines(within time.Duration, want ...string) {
	w.t.Helper()
	time.Sleep(within)
	var got []string
	for line := range strings.Lines(w.stderr.take()) {
		got = append(got, strings.TrimSpace(line))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

func TestSilenceIsFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := beginCommand(t, nil)
		w.wantLines(5 * time.Second)
		w.wantLines(8*time.Second, "etcdplay check  6s  still working", "etcdplay check  12s  still working")
		for range 5 {
			w.Result("a result\n")
			w.wantLines(5 * time.Second)
		}
		w.ShowWork("fetching the backup")
		w.wantLines(time.Second, "fetching the backup  1s")
		w.Screen.Print("half a ")
		w.wantLines(time.Minute)
		if got := w.stdout.take(); got != strings.Repeat("a result\n", 5)+"half a " {
			t.Errorf("stdout has %q", got)
		}
	})
}

func TestReadingsAreShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := beginCommand(t, nil)
		w.Scrub(strings.NewReplacer("hunter\n2", "(sensitive)").Replace)
		l := w.WithProgress(engine.Look{})
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				l.Say("reading\nwith %s", "hunter\n2")
				l.Progress(1<<30, 4<<30)
			})
		}
		readers.Wait()
		const text = "reading with (sensitive)  25% of 4.0 GiB"
		w.wantLines(18*time.Second, "etcdplay check  6s  "+text, "etcdplay check  12s  "+text, "etcdplay check  18s  still working")
		l.Progress(1<<20, 0)
		w.wantLines(6*time.Second, "etcdplay check  24s  1.0 MiB")
		l.Progress(8, 8)
		l.Say("comparing")
		w.wantLines(6*time.Second, "etcdplay check  30s  comparing")
		w.EndWork()
		w.wantLines(6*time.Second, "etcdplay check  36s  still working")

		w.WithProgress(engine.Look{Cluster: engine.Cluster{Name: "pg-1"}}).Say("hashing")
		w.WithProgress(engine.Look{Cluster: engine.Cluster{Name: "pg-2"}})
		w.wantLines(6*time.Second, "etcdplay check  42s  pg-1: hashing")
	})
}

func TestWaitingCommandIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := beginCommand(t, nil)
		end := w.Idle()
		w.wantLines(time.Minute)
		end()
		w.wantLines(5 * time.Second)
		answered := w.Screen.Prompt("Do this?\n")
		w.wantLines(time.Minute, "Do this?")
		answered()
		w.wantLines(5 * time.Second)
		w.wantLines(time.Second, "etcdplay check  2m11s  still working")
	})
}

func TestProgramsGetNoProgress(t *testing.T) {
	for _, c := range []struct{ flag, variable string }{
		{flag: "--json"}, {flag: "--nagios"}, {flag: "--textfile"}, {flag: "--textfile=a.prom"}, {variable: "ETCDPLAY_PROGRESS=off"},
	} {
		t.Run(c.flag+c.variable, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := beginCommand(t, []string{"check", c.flag}, c.variable)
				w.WithProgress(engine.Look{}).Say("hashing")
				w.ShowPlanning("planning", func(progress func(runs.Event)) {
					progress(runs.Event{Kind: runs.TaskStart, Time: time.Now(), Entry: &runs.Entry{}})
					time.Sleep(time.Minute)
					progress(runs.Event{Kind: runs.TaskProgress, Time: time.Now(), Message: "hashing"})
				})
				w.wantLines(time.Minute)
				if got := w.stdout.take(); got != "" {
					t.Errorf("stdout has %q", got)
				}
			})
		})
	}
}

func TestSilentPlanNamesItsTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := beginCommand(t, nil)
		w.ShowPlanning("planning", func(progress func(runs.Event)) {
			w.wantLines(6*time.Second, "planning  6s")
			mute, reporting, quick := &runs.Entry{Name: "task.mute"}, &runs.Entry{Name: "task.hash"}, &runs.Entry{Name: "task.quick"}
			for _, e := range []*runs.Entry{mute, reporting, quick} {
				progress(runs.Event{Kind: runs.TaskStart, Time: time.Now(), Entry: e})
			}
			progress(runs.Event{Kind: runs.TaskProgress, Time: time.Now(), Entry: reporting, Message: "hashing"})
			progress(runs.Event{Kind: runs.TaskEnd, Time: time.Now(), Entry: quick})
			w.wantLines(6*time.Second, "task.hash  6s  hashing  (and 1 other)")
			progress(runs.Event{Kind: runs.TaskEnd, Time: time.Now(), Entry: reporting})
			w.wantLines(6*time.Second, "task.mute  12s")
		})
		w.wantLines(6*time.Second, "etcdplay check  24s  still working")
	})
}

func TestSilentRunNamesItsTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := beginCommand(t, nil)
		reporter, show := w.NewReporter(nil, nil)
		defer w.keepDrawing(reporter.Tick)()
		report := func(ev runs.Event) {
			ev.Time, ev.Entry = time.Now(), &runs.Entry{Name: "task.send", Host: "etcd-1"}
			show(ev)
		}
		report(runs.Event{Kind: runs.TaskStart})
		report(runs.Event{Kind: runs.TaskProgress, Done: 8, Total: 8})
		report(runs.Event{Kind: runs.TaskProgress, Message: "syncing"})
		w.wantLines(6*time.Second, "task.send  on etcd-1  6s  syncing")
		report(runs.Event{Kind: runs.TaskProgress, Message: "syncing"})
		w.wantLines(time.Second)
		time.Sleep(time.Hour)
		if got, want := strings.Count(w.stderr.take(), "syncing\n"), int(time.Hour/plainSilence); got != want {
			t.Errorf("got %d lines in an hour, want %d", got, want)
		}
	})
}

func TestLiveLineGivesWay(t *testing.T) {
	const erase = "\r\x1b[2K"
	synctest.Test(t, func(t *testing.T) {
		var terminal stream
		screen := &render.Screen{Out: &terminal, Err: &terminal, Live: true}
		ui := &Console{Screen: screen, progress: &progress{screen: screen, isWanted: true}}
		want := func(within time.Duration, text string) {
			t.Helper()
			time.Sleep(within)
			if got := terminal.take(); got != text {
				t.Errorf("got %q, want %q", got, text)
			}
		}
		stop := ui.FillSilences("etcdplay check")
		want(900*time.Millisecond, "")
		want(time.Second, "  etcdplay check  1s  still working")
		screen.Print("a result\n")
		want(0, erase+"a result\n")
		screen.Show("a table")
		want(time.Minute, "a table")
		screen.Show()
		ui.ShowWork("fetching")
		want(0, erase+"  fetching")
		stop()
		want(time.Minute, erase)
	})
}
