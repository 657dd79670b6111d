package staging

import (
	"context"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Divide returns the copies whose source is seen to exist, and the others, which may be the last copies of their data.
//
// A source may be a staged copy itself. If it exists, it either stays, or has a source that is seen. So what was made
// from it can go in both cases.
func (f Found) Divide(ctx context.Context, copies []Copy) (spare, kept []Copy) {
	ctx = conn.Afresh(ctx)
	checks := map[*engine.StagedSource]func() error{}
	for _, c := range f.changes {
		for _, s := range c.staged {
			if s.Source != nil {
				checks[s.Source] = sync.OnceValue(func() error { return s.Source.Check(ctx) })
			}
		}
	}
	judge := func(c Copy) Copy {
		for _, source := range f.listSources(c) {
			if c.WhyKept = checks[source](); c.WhyKept == nil {
				break
			}
		}
		return c
	}
	for _, c := range lists.MapParallel(copies, judge) {
		if c.WhyKept == nil {
			spare = append(spare, c)
		} else {
			kept = append(kept, c)
		}
	}
	return spare, kept
}

// listSources returns the source of a copy, then the source of that if the run has staged it, and so on.
func (f Found) listSources(c Copy) (sources []*engine.StagedSource) {
	for s := c.Source; s != nil && !slices.Contains(sources, s); s = f.findSource(s.Host, s.Path) {
		sources = append(sources, s)
	}
	return sources
}

// findSource returns what a path on a host was last staged from; nil if the run has not staged it.
func (f Found) findSource(host, path string) *engine.StagedSource {
	for _, c := range slices.Backward(f.changes) {
		if s := lists.Find(c.staged, func(s engine.StagedCopy) bool { return s.Path == path }); s != nil && c.Host == host {
			return s.Source
		}
	}
	return nil
}
