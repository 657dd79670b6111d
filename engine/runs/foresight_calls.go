package runs

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// call is a question to a host that is not about a file: for a unit, for free space, or a brief query.
type call struct {
	key string
	ask func(context.Context, conn.Reader) (any, error)
}

// earlyCall is a call that was made before the task has asked for it.
type earlyCall struct {
	done     chan struct{} // closed when the fields below are set
	answer   any
	err      error
	answered time.Time
}

// mostCalls is how many calls are made ahead. Most of them need a shell on the host.
const mostCalls = 5

// callHost returns the answer to a call: the one that was asked for ahead, once, or else a new one.
func callHost[T any](ctx context.Context, l *lookAt, key string, ask func(context.Context, conn.Reader) (T, error)) (T, error) {
	l.mu.Lock()
	if !slices.ContainsFunc(l.called, func(c call) bool { return c.key == key }) {
		l.called = append(l.called, call{key, func(ctx context.Context, r conn.Reader) (any, error) { return ask(ctx, r) }})
	}
	if !l.verifies {
		l.callAhead(ctx)
		l.fetchAhead(ctx)
	}
	early := l.early[key]
	delete(l.early, key)
	l.mu.Unlock()
	if early != nil {
		select {
		case <-early.done:
			if early.err == nil && time.Since(early.answered) < foreseenLasts { // else the task gets the error itself
				return early.answer.(T), nil
			}
		case <-ctx.Done():
		}
	}
	return ask(ctx, l.Reader)
}

// callAhead makes the calls of the task's last look that this one has not made yet, once. A plan
// makes none: it has its memory. The caller has locked l.mu.
func (l *lookAt) callAhead(ctx context.Context) {
	if l.planned || l.early != nil {
		return
	}
	l.early = map[string]*earlyCall{}
	l.before.mu.Lock()
	calls := l.before.calls[l.task]
	l.before.mu.Unlock()
	for _, c := range calls {
		if slices.ContainsFunc(l.called, func(made call) bool { return made.key == c.key }) {
			continue
		}
		early := &earlyCall{done: make(chan struct{})}
		l.early[c.key] = early
		l.asking.Go(func() {
			defer close(early.done)
			early.answer, early.err = c.ask(ctx, l.Reader)
			early.answered = time.Now()
		})
	}
}

// fetchAhead asks for the files that the look is likely to need, unless it has done so. The caller has
// locked l.mu.
func (l *lookAt) fetchAhead(ctx context.Context) {
	l.before.mu.Lock()
	_, hasLooked := l.before.calls[l.task]
	needsNone := hasLooked && len(l.before.files[l.task]) == 0
	l.before.mu.Unlock()
	if l.planned || l.foreseen > 0 || needsNone || !hasLooked && l.unit == "" {
		return
	}
	if files := l.foresee(); len(files) > 0 {
		fetch := l.prepareFetch(files, nil)
		l.asking.Go(func() { fetch(ctx) })
	}
}
