package conn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/maxage"
)

// Memory is a host as it was a moment ago: it is asked for each file, folder and unit once, and for
// free space and brief queries, also by several goroutines. This is for a plan, which changes nothing and reads the
// same things many times. Whoever changes the host, or waits until something has changed there, must
// ask the host itself, or use Afresh.
//
// That something does not exist is an answer too. Any other error is not remembered.
type Memory struct {
	Reader // the host itself

	mu      sync.Mutex
	answers map[question]*answer
}

// question is the method of Reader that is called, and its argument.
type question struct{ method, argument string }

// answer is what the host has answered to a question, or is going to.
type answer struct {
	asked time.Time
	given chan struct{} // closed when the fields below are set
	value any
	err   error
	holds bool // it may be given again
}

// Remember returns r with a memory, which is empty at first. A Memory is returned as it is.
func Remember(r Reader) *Memory {
	if m, ok := r.(*Memory); ok {
		return m
	}
	return &Memory{Reader: r, answers: map[question]*answer{}}
}

type afresh struct{}

// Afresh returns a context for an observation that is repeated until something has changed: with it, a
// Memory asks the host again.
func Afresh(ctx context.Context) context.Context { return context.WithValue(ctx, afresh{}, true) }

// known returns the answer to a question, which may still be on its way; nil if the host has to be
// asked. The caller has locked m.mu.
func (m *Memory) known(ctx context.Context, q question) *answer {
	a := m.answers[q]
	if a == nil || ctx.Value(afresh{}) != nil || time.Since(a.asked) > maxage.Remembered {
		return nil
	}
	return a
}

// begin notes that the host is being asked. The caller has locked m.mu, and calls end.
func (m *Memory) begin(q question) *answer {
	a := &answer{asked: time.Now(), given: make(chan struct{})}
	m.answers[q] = a
	return a
}

// end notes what the host has answered.
func (m *Memory) end(q question, a *answer, value any, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a.value, a.err = value, err
	a.holds = err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrNoUnit)
	if !a.holds && m.answers[q] == a {
		delete(m.answers, q)
	}
	close(a.given)
}

// wait waits for an answer that another goroutine has asked for. It returns false if the host has to
// be asked again.
func (a *answer) wait(ctx context.Context) bool {
	select {
	case <-a.given:
		return a.holds
	case <-ctx.Done():
		return false // the host returns the right error
	}
}

// askOnce returns what is remembered, or else asks the host.
func askOnce[T any](ctx context.Context, m *Memory, q question, ask func() (T, error)) (T, error) {
	m.mu.Lock()
	a := m.known(ctx, q)
	if a != nil {
		m.mu.Unlock()
		if a.wait(ctx) {
			return a.value.(T), a.err
		}
		return ask()
	}
	a = m.begin(q)
	m.mu.Unlock()
	value, err := ask()
	m.end(q, a, value, err)
	return value, err
}

// Unit implements Reader.
func (m *Memory) Unit(ctx context.Context, name string) (Unit, error) {
	u, err := askOnce(ctx, m, question{"unit", name}, func() (Unit, error) { return m.Reader.Unit(ctx, name) })
	u.DropInPaths, u.Environment, u.EnvironmentFiles = slices.Clone(u.DropInPaths), slices.Clone(u.Environment), slices.Clone(u.EnvironmentFiles)
	return u, err
}

// FreeBytes implements Reader.
func (m *Memory) FreeBytes(ctx context.Context, path string) (uint64, error) {
	return askOnce(ctx, m, question{"free", path}, func() (uint64, error) { return m.Reader.FreeBytes(ctx, path) })
}

// Query implements Reader. Only answers to commands that are Brief or Fixed are remembered.
func (m *Memory) Query(ctx context.Context, c Command) (Result, error) {
	if !c.Brief && !c.Fixed {
		return m.Reader.Query(ctx, c)
	}
	q := question{"query", fmt.Sprintf("%q %q %q %q", c.Argv, c.Env, c.Dir, c.Stdin)}
	r, err := askOnce(ctx, m, q, func() (Result, error) { return m.Reader.Query(ctx, c) })
	r.Stdout, r.Stderr = bytes.Clone(r.Stdout), bytes.Clone(r.Stderr)
	return r, err
}

// Stat implements Reader.
func (m *Memory) Stat(ctx context.Context, path string) (Info, error) {
	g := Glance{What: Stat, Path: path}
	m.Glance(ctx, []*Glance{&g})
	return g.Info, g.Err
}

// ReadDir implements Reader.
func (m *Memory) ReadDir(ctx context.Context, path string) ([]Info, error) {
	g := Glance{What: ReadDir, Path: path}
	m.Glance(ctx, []*Glance{&g})
	return g.Infos, g.Err
}

// ReadFile implements Reader.
func (m *Memory) ReadFile(ctx context.Context, path string) ([]byte, error) {
	g := Glance{What: ReadFile, Path: path}
	m.Glance(ctx, []*Glance{&g})
	return g.Data, g.Err
}

// Glance implements Glancer. The host is asked at once for all that is not remembered.
func (m *Memory) Glance(ctx context.Context, all []*Glance) {
	var asked, left []*Glance
	var mine, others []*answer
	m.mu.Lock()
	for _, g := range all {
		if m.conclude(ctx, g) {
			continue
		}
		if a := m.known(ctx, g.question()); a != nil {
			left, others = append(left, g), append(others, a)
		} else {
			asked, mine = append(asked, g), append(mine, m.begin(g.question()))
		}
	}
	m.mu.Unlock()
	if len(asked) > 0 {
		LookAt(ctx, m.Reader, asked...)
	}
	for i, g := range asked {
		m.end(g.question(), mine[i], g.clone(), g.Err)
	}
	var again []*Glance
	for i, g := range left {
		if others[i].wait(ctx) {
			*g = others[i].value.(Glance).clone()
		} else {
			again = append(again, g)
		}
	}
	if len(again) > 0 {
		LookAt(ctx, m.Reader, again...)
	}
}

// conclude answers a read from what is known of the folders above it: the listing of a folder
// describes all that is in it, and below what does not exist there is nothing. It returns false if
// that is not enough. The caller has locked m.mu.
func (m *Memory) conclude(ctx context.Context, g *Glance) bool {
	if !path.IsAbs(g.Path) || path.Clean(g.Path) != g.Path || m.known(ctx, g.question()) != nil {
		return false
	}
	seen := func(what GlanceKind, p string) (found Glance, ok bool) {
		if a := m.known(ctx, (&Glance{What: what, Path: p}).question()); a != nil && a.holds {
			return a.value.(Glance), true
		}
		return found, false
	}
	isMissing := func(p string) bool {
		for _, what := range []GlanceKind{Stat, ReadDir, ReadFile} {
			if found, ok := seen(what, p); ok && found.Err != nil {
				// What cannot be read may be a link without a target, which exists itself.
				return what == Stat || p != g.Path || g.What != Stat
			}
		}
		return false
	}
	for p := g.Path; p != "/"; p = path.Dir(p) {
		missing := isMissing(p)
		if folder, ok := seen(ReadDir, path.Dir(p)); ok && folder.Err == nil && !missing {
			i := slices.IndexFunc(folder.Infos, func(i Info) bool { return i.Path == p })
			if i >= 0 && p == g.Path && g.What == Stat {
				g.Info = folder.Infos[i]
				return true
			}
			missing = i < 0
		}
		if missing {
			g.Err = fmt.Errorf("%s: %w", m.Name(), &fs.PathError{Op: g.What.String(), Path: g.Path, Err: fs.ErrNotExist})
			return true
		}
	}
	return false
}

func (g *Glance) question() question { return question{g.What.String(), g.Path} }

// clone returns a copy of g whose results can be changed without changing those of g.
func (g Glance) clone() Glance {
	g.Infos, g.Data = slices.Clone(g.Infos), bytes.Clone(g.Data)
	return g
}
