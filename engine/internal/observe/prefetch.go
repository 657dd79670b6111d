package observe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/maxage"
)

// A task that observes a host asks one question after the other, since each answer shows what is needed next.
// These are nearly always the questions of its last observation: that of the plan, or the one before the change.
// So they are all sent with the first one. Only questions are remembered. Every answer is as new as the
// observation, and is given once: whoever asks for the same thing again waits until it changes.

// Purpose is what a host is observed for. It decides what is prefetched.
type Purpose int

// The purposes.
const (
	ForPlan   Purpose = iota // only files: for the rest a plan has a conn.Memory
	ForRun                   // everything, with the first question
	ForVerify                // everything, but only with the first file: often the unit is enough
)

// Limits of what is asked for without need.
const (
	mostFiles = 100
	mostCalls = 5        // most of them need a shell on the host
	largeFile = 64 << 10 // bytes
	largeDir  = 500      // entries
)

// question is about a file, or else it is a call: for a unit, for free space, or a brief query.
type question struct {
	key  string
	file conn.Glance
	call func(context.Context, conn.Reader) (any, error)
}

// answer is what a host has answered before the task has asked.
type answer struct {
	done  chan struct{} // closed when the fields below are set
	value any           // nil after an error, which the task then gets from the host itself
	at    time.Time
}

func (a *answer) set(value any, usable bool) {
	if usable {
		a.value, a.at = value, time.Now()
	}
	close(a.done)
}

// wait returns the value; nil if the host has to be asked. a may be nil.
func (a *answer) wait(ctx context.Context) any {
	if a == nil {
		return nil
	}
	select {
	case <-a.done:
		if time.Since(a.at) < maxage.Prefetched {
			return a.value
		}
	case <-ctx.Done():
	}
	return nil
}

// earlier is what the observations of a command leave for later ones.
type earlier struct {
	files    sync.Map // []question, by host and task, and by host and unit
	calls    sync.Map // []question, by host and task
	programs sync.Map // conn.Result, by Observation.identify
}

// Close implements io.Closer. There is nothing to close.
func (*earlier) Close() error { return nil }

func loadQuestions(m *sync.Map, key string) ([]question, bool) {
	found, _ := m.Load(key)
	all, ok := found.([]question)
	return all, ok
}

// Observation is a host while one task observes it once.
type Observation struct {
	conn.Reader
	earlier *earlier
	task    string // with the host
	purpose Purpose
	asking  sync.WaitGroup // the prefetches
	infos   sync.Map       // conn.Info of the files that the task has asked for, by path

	mu           sync.Mutex
	unit         string             // host and unit that the task has asked for; "" if none
	files, calls []question         // of the task, each once
	answers      map[string]*answer // by key; nil once the task has asked
	lastFile     *answer            // of the last prefetch
	lists        int                // how many earlier lists of files were tried
}

// Begin begins an observation by the task with this address. The caller calls End.
func Begin(kept *engine.Kept, host conn.Reader, address string, purpose Purpose) *Observation {
	thing, _ := kept.Get("observations", func() io.Closer { return &earlier{} })
	return &Observation{Reader: host, earlier: thing.(*earlier), task: host.Name() + " " + address, purpose: purpose, answers: map[string]*answer{}}
}

// End notes what the task has asked for.
func (o *Observation) End() {
	o.asking.Wait()
	if o.purpose != ForVerify {
		o.noteQuestions()
	}
}

func (o *Observation) noteQuestions() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.earlier.calls.Store(o.task, o.calls[:min(len(o.calls), mostCalls)])
	if len(o.files) == 0 || len(o.files) > mostFiles {
		return
	}
	o.earlier.files.Store(o.task, o.files)
	if o.unit != "" {
		o.earlier.files.Store(o.unit, o.files)
	}
}

// Prefetch sends the questions that the task is likely to ask, unless that is done. It does not wait.
func (o *Observation) Prefetch(ctx context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	hasObserved := o.prefetchCalls(ctx)
	_, hadFiles := o.earlier.files.Load(o.task)
	if o.lists == 0 && (hadFiles || !hasObserved && o.unit != "") {
		fetch := o.prepareFiles(nil)
		o.asking.Go(func() { fetch(ctx) })
	}
}

// expect returns the place for the answer to a question; nil if it was asked before. The caller holds mu.
func (o *Observation) expect(q question) *answer {
	if _, asked := o.answers[q.key]; asked {
		return nil
	}
	o.answers[q.key] = &answer{done: make(chan struct{})}
	return o.answers[q.key]
}

// take adds a question of the task to a list, and returns its prefetched answer, once.
func (o *Observation) take(q question, list *[]question) *answer {
	o.mu.Lock()
	defer o.mu.Unlock()
	a, asked := o.answers[q.key]
	if !asked || a != nil {
		*list = append(*list, q)
	}
	o.answers[q.key] = nil
	return a
}

// prefetchCalls makes the calls of the task's last observation, and reports whether there was one. The caller
// holds mu.
func (o *Observation) prefetchCalls(ctx context.Context) bool {
	calls, hasObserved := loadQuestions(&o.earlier.calls, o.task)
	for _, q := range calls {
		if a := o.expect(q); a != nil {
			o.asking.Go(func() {
				value, err := q.call(ctx, o.Reader)
				a.set(value, err == nil)
			})
		}
	}
	return hasObserved
}

// prepareFiles returns the function that reads the needed files in one request with those of the task's last
// observation or, once these were not enough, of the last one of the unit. The caller holds mu, and calls the
// function without it.
func (o *Observation) prepareFiles(needed []*conn.Glance) func(context.Context) {
	var likely []question
	for ; len(likely) == 0 && o.lists < 2; o.lists++ {
		likely, _ = loadQuestions(&o.earlier.files, [...]string{o.task, o.unit}[o.lists])
	}
	all := slices.Clone(needed)
	var answers []*answer
	for _, q := range likely {
		if a := o.expect(q); a != nil {
			all, answers, o.lastFile = append(all, &q.file), append(answers, a), a
		}
	}
	return func(ctx context.Context) {
		if len(all) > 0 {
			conn.LookAt(ctx, o.Reader, all...)
		}
		for i, g := range all[len(needed):] {
			answers[i].set(g, g.Err == nil || errors.Is(g.Err, fs.ErrNotExist))
		}
	}
}

// Glance implements conn.Glancer.
func (o *Observation) Glance(ctx context.Context, all []*conn.Glance) {
	o.mu.Lock()
	if o.purpose != ForPlan {
		o.prefetchCalls(ctx)
	}
	last := o.lastFile
	o.mu.Unlock()
	last.wait(ctx) // a second request at the same time would need another shell
	var missing []*conn.Glance
	for _, g := range all {
		if found, ok := o.take(askForFile(g), &o.files).wait(ctx).(*conn.Glance); ok {
			*g = *found
		} else {
			missing = append(missing, g)
		}
	}
	if len(missing) > 0 {
		o.mu.Lock()
		fetch := o.prepareFiles(missing)
		o.mu.Unlock()
		fetch(ctx)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, g := range all {
		if g.What == conn.Stat && g.Err == nil {
			o.infos.Store(g.Path, g.Info)
		}
		if len(g.Data) > largeFile || len(g.Infos) > largeDir {
			o.files = slices.DeleteFunc(o.files, func(q question) bool { return q.key == askForFile(g).key })
		}
	}
}

func askForFile(g *conn.Glance) question {
	return question{key: g.What.String() + " " + g.Path, file: conn.Glance{What: g.What, Path: g.Path}}
}

// Stat implements conn.Reader.
func (o *Observation) Stat(ctx context.Context, path string) (conn.Info, error) {
	g := conn.Glance{What: conn.Stat, Path: path}
	conn.LookAt(ctx, o, &g)
	return g.Info, g.Err
}

// ReadDir implements conn.Reader.
func (o *Observation) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	g := conn.Glance{What: conn.ReadDir, Path: path}
	conn.LookAt(ctx, o, &g)
	return g.Infos, g.Err
}

// ReadFile implements conn.Reader.
func (o *Observation) ReadFile(ctx context.Context, path string) ([]byte, error) {
	g := conn.Glance{What: conn.ReadFile, Path: path}
	conn.LookAt(ctx, o, &g)
	return g.Data, g.Err
}

// callHost returns the answer to a call: the prefetched one, or else a new one.
func callHost[A, T any](ctx context.Context, o *Observation, key string, method func(conn.Reader, context.Context, A) (T, error), arg A) (T, error) {
	call := func(ctx context.Context, r conn.Reader) (any, error) { return method(r, ctx, arg) }
	a := o.take(question{key: key, call: call}, &o.calls)
	if o.purpose == ForRun {
		o.Prefetch(ctx)
	}
	if value, ok := a.wait(ctx).(T); ok {
		return value, nil
	}
	return method(o.Reader, ctx, arg)
}

// Unit implements conn.Reader.
func (o *Observation) Unit(ctx context.Context, name string) (conn.Unit, error) {
	o.mu.Lock()
	o.unit = o.Name() + " " + name
	o.mu.Unlock()
	return callHost(ctx, o, "unit "+name, conn.Reader.Unit, name)
}

// FreeBytes implements conn.Reader.
func (o *Observation) FreeBytes(ctx context.Context, path string) (uint64, error) {
	return callHost(ctx, o, "free "+path, conn.Reader.FreeBytes, path)
}

// Query implements conn.Reader. If the answer depends on nothing but the program, it is asked for once, as long
// as the same file is there. A plan always asks: it may change the program.
func (o *Observation) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if c.Brief {
		return callHost(ctx, o, fmt.Sprintf("query %q %q %q %q", c.Argv, c.Env, c.Dir, c.Stdin), conn.Reader.Query, c)
	}
	key := o.identify(ctx, c)
	if r, ok := o.earlier.programs.Load(key); ok && o.purpose != ForPlan {
		return r.(conn.Result), nil
	}
	r, err := o.Reader.Query(ctx, c)
	if key != "" && err == nil && r.ExitCode == 0 {
		o.earlier.programs.Store(key, r)
	}
	return r, err
}

// identify names a Fixed command with the file of its program. It returns "" if that may not decide the
// answer: for a link, or for a script, which can start anything.
func (o *Observation) identify(ctx context.Context, c conn.Command) string {
	if !c.Fixed {
		return ""
	}
	seen, _ := o.infos.Load(c.Argv[0])
	i, ok := seen.(conn.Info)
	var err error
	if !ok {
		i, err = o.Stat(ctx, c.Argv[0])
	}
	if err != nil || !i.Mode.IsRegular() || i.Size <= largeFile || i.Inode == 0 {
		return ""
	}
	return fmt.Sprintf("%s %q %q %d:%d %d %d", o.Name(), c.Argv, c.Env, i.Device, i.Inode, i.Size, i.MTime.UnixNano())
}
