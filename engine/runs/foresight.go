package runs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// A task that looks at a host asks for one file after the other, since each shows what is needed
// next. That is nearly always what the look before has needed: that of the plan, or the one before
// the change. So the first request asks for all these files as well, and for the units, the free
// space and the brief queries (see foresight_calls.go). Every answer is as new as the look, and is
// given once: whoever asks for the same thing again waits until it changes.

// foresight remembers what the looks of a command have asked hosts for.
type foresight struct {
	mu       sync.Mutex
	files    map[string][]lookup    // by host and task, and by host and unit
	calls    map[string][]call      // by host and task
	programs map[string]conn.Result // see conn.Command.Fixed
}

// lookup is a question about one file.
type lookup struct {
	what conn.GlanceKind
	path string
}

// Close implements io.Closer. There is nothing to close.
func (*foresight) Close() error { return nil }

// newLookAt returns a host for one look by the task with this address. A look of a plan does not
// use what programs have answered before: the plan may change them.
func newLookAt(env Env, host conn.Reader, address string, planned bool) *lookAt {
	thing, _ := env.Kept.Get("foresight", func() io.Closer {
		return &foresight{files: map[string][]lookup{}, calls: map[string][]call{}, programs: map[string]conn.Result{}}
	})
	return &lookAt{Reader: host, before: thing.(*foresight), task: host.Name() + " " + address, planned: planned, answers: map[lookup]conn.Glance{}, seen: map[string]conn.Info{}}
}

// lookAt is a host during one look of a task.
type lookAt struct {
	conn.Reader
	before   *foresight
	task     string
	planned  bool
	verifies bool           // it often needs less than the look before the change
	asking   sync.WaitGroup // the requests that are made ahead

	mu       sync.Mutex
	unit     string                 // host and unit that the task has asked for; "" if none
	asked    []lookup               // by the task, each once
	foreseen int                    // how often what earlier looks have needed was asked for
	answers  map[lookup]conn.Glance // which the task has not asked for yet
	answered time.Time              // when they came
	seen     map[string]conn.Info   // files, by path
	fetching chan struct{}          // closed when the files that were asked for ahead are in answers; nil if none were
	called   []call                 // by the task, each once
	early    map[string]*earlyCall  // by key, which the task has not asked for yet; nil before they are made
}

// Limits of what is asked for without need.
const (
	mostForeseen = 100
	largeFile    = 64 << 10 // bytes
	largeDir     = 500      // entries

	// foreseenLasts is how old an answer may be when the task comes to its question: it may have
	// waited for something in between.
	foreseenLasts = time.Second
)

// Unit implements conn.Reader.
func (l *lookAt) Unit(ctx context.Context, name string) (conn.Unit, error) {
	l.mu.Lock()
	l.unit = l.Name() + " " + name
	l.mu.Unlock()
	return callHost(ctx, l, "unit "+name, func(ctx context.Context, r conn.Reader) (conn.Unit, error) { return r.Unit(ctx, name) })
}

// FreeBytes implements conn.Reader.
func (l *lookAt) FreeBytes(ctx context.Context, path string) (uint64, error) {
	return callHost(ctx, l, "free "+path, func(ctx context.Context, r conn.Reader) (uint64, error) { return r.FreeBytes(ctx, path) })
}

// Stat implements conn.Reader.
func (l *lookAt) Stat(ctx context.Context, path string) (conn.Info, error) {
	g := conn.Glance{What: conn.Stat, Path: path}
	l.Glance(ctx, []*conn.Glance{&g})
	return g.Info, g.Err
}

// ReadDir implements conn.Reader.
func (l *lookAt) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	g := conn.Glance{What: conn.ReadDir, Path: path}
	l.Glance(ctx, []*conn.Glance{&g})
	return g.Infos, g.Err
}

// ReadFile implements conn.Reader.
func (l *lookAt) ReadFile(ctx context.Context, path string) ([]byte, error) {
	g := conn.Glance{What: conn.ReadFile, Path: path}
	l.Glance(ctx, []*conn.Glance{&g})
	return g.Data, g.Err
}

// Glance implements conn.Glancer.
func (l *lookAt) Glance(ctx context.Context, all []*conn.Glance) {
	var missing []*conn.Glance
	l.mu.Lock()
	l.callAhead(ctx)
	l.awaitFiles(ctx)
	for _, g := range all {
		at := lookup{g.What, g.Path}
		if answer, ok := l.answers[at]; ok && time.Since(l.answered) < foreseenLasts {
			delete(l.answers, at)
			*g = answer
			l.note(g)
		} else {
			missing = append(missing, g)
		}
		if !slices.Contains(l.asked, at) {
			l.asked = append(l.asked, at)
		}
	}
	if len(missing) == 0 {
		l.mu.Unlock()
		return
	}
	fetch := l.prepareFetch(l.foresee(), missing)
	l.mu.Unlock()
	fetch(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range missing {
		l.note(g)
		if len(g.Data) > largeFile || len(g.Infos) > largeDir {
			l.asked = slices.DeleteFunc(l.asked, func(at lookup) bool { return at == lookup{g.What, g.Path} })
		}
	}
}

// prepareFetch returns the function that takes the needed glances, and with them those of foreseen that
// the task has not asked for. The caller has locked l.mu, and calls the function without the lock.
func (l *lookAt) prepareFetch(foreseen []lookup, needed []*conn.Glance) func(context.Context) {
	var more []*conn.Glance
	for _, at := range foreseen {
		if _, has := l.answers[at]; !has && !slices.Contains(l.asked, at) {
			more = append(more, &conn.Glance{What: at.what, Path: at.path})
		}
	}
	if len(more) == 0 {
		return func(ctx context.Context) { conn.LookAt(ctx, l.Reader, needed...) }
	}
	fetched := make(chan struct{})
	l.fetching = fetched
	return func(ctx context.Context) {
		defer close(fetched)
		conn.LookAt(ctx, l.Reader, slices.Concat(needed, more)...)
		l.mu.Lock()
		defer l.mu.Unlock()
		if time.Since(l.answered) >= foreseenLasts {
			clear(l.answers)
		}
		if len(l.answers) == 0 { // else the oldest ones count
			l.answered = time.Now()
		}
		for _, g := range more {
			if g.Err == nil || errors.Is(g.Err, fs.ErrNotExist) { // else the task gets the error itself
				l.answers[lookup{g.What, g.Path}] = *g
			}
		}
	}
}

// awaitFiles waits for the files that are on their way. The caller has locked l.mu, which is unlocked
// meanwhile.
func (l *lookAt) awaitFiles(ctx context.Context) {
	fetching := l.fetching
	if fetching == nil {
		return
	}
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-fetching:
	case <-ctx.Done():
	}
}

// note keeps what describes a file. The caller has locked l.mu.
func (l *lookAt) note(g *conn.Glance) {
	if g.What == conn.Stat && g.Err == nil {
		l.seen[g.Path] = g.Info
	}
}

// Query implements conn.Reader. If the answer depends on nothing but the program, it is asked for
// once, as long as the same file is there.
func (l *lookAt) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if c.Brief {
		key := fmt.Sprintf("query %q %q %q %q", c.Argv, c.Env, c.Dir, c.Stdin)
		return callHost(ctx, l, key, func(ctx context.Context, r conn.Reader) (conn.Result, error) { return r.Query(ctx, c) })
	}
	key := ""
	if c.Fixed && !l.planned {
		key = l.identify(ctx, c)
	}
	if r, ok := l.before.answerOf(key); ok {
		return r, nil
	}
	r, err := l.Reader.Query(ctx, c)
	if err != nil || r.ExitCode != 0 || !c.Fixed {
		return r, err
	}
	if l.planned {
		key = l.identify(ctx, c)
	}
	l.before.noteAnswer(key, r)
	return r, nil
}

// identify names a command with the file of its program. It returns "" if that may not decide the
// answer: for a link, or for a script, which can start anything.
func (l *lookAt) identify(ctx context.Context, c conn.Command) string {
	l.mu.Lock()
	i, ok := l.seen[c.Argv[0]]
	l.mu.Unlock()
	var err error
	if !ok {
		i, err = l.Stat(ctx, c.Argv[0])
	}
	if err != nil || !i.Mode.IsRegular() || i.Size <= largeFile || i.Inode == 0 {
		return ""
	}
	return fmt.Sprintf("%s %q %q %d:%d %d %d", l.Name(), c.Argv, c.Env, i.Device, i.Inode, i.Size, i.MTime.UnixNano())
}

// end notes what the task has asked for.
func (l *lookAt) end() {
	l.asking.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.before.mu.Lock()
	defer l.before.mu.Unlock()
	l.before.calls[l.task] = l.called[:min(len(l.called), mostCalls)]
	if len(l.asked) == 0 || len(l.asked) > mostForeseen {
		return
	}
	l.before.files[l.task] = l.asked
	if l.unit != "" {
		l.before.files[l.unit] = l.asked
	}
}

// foresee returns what the last look by the task has asked for and, once that was not enough, the
// last one at the unit. The caller has locked l.mu.
func (l *lookAt) foresee() (all []lookup) {
	l.before.mu.Lock()
	defer l.before.mu.Unlock()
	for ; len(all) == 0 && l.foreseen < 2; l.foreseen++ {
		all = l.before.files[[...]string{l.task, l.unit}[l.foreseen]]
	}
	return all
}

func (f *foresight) answerOf(key string) (conn.Result, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, ok := f.programs[key]
	return r, ok && key != ""
}

func (f *foresight) noteAnswer(key string, r conn.Result) {
	if key == "" {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.programs[key] = r
}

// observe reads the present state for the task.
func (x *taskRun) observe(ctx context.Context, look engine.Look) (engine.State, error) {
	if look.Host != nil {
		host := x.first.take(x.address, x.host)
		if host == nil {
			host = newLookAt(x.env, look.Host, x.address, false)
		}
		defer host.end()
		look.Host = host
	}
	return x.t.Type.Observe(ctx, look, x.plain)
}

// verify checks the results of the task on the live system.
func (x *taskRun) verify(ctx context.Context, look engine.Look, results cty.Value) error {
	if look.Host != nil {
		host := newLookAt(x.env, look.Host, x.address, false)
		defer host.asking.Wait()
		host.verifies, look.Host = true, host
	}
	return x.t.Type.Verify(ctx, look, x.plain, results)
}
