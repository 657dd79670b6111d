package console

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/size"
)

// staleAfter is how long a text or a figure is shown without news, since a Look does not say when its work has ended.
const staleAfter = 15 * time.Second

// readings has what the Looks outside of plans and runs have reported. Its lock is never held while
// printing, so that a full pipe does not delay a reading.
type readings struct {
	mu          sync.Mutex
	latest      *reading // nil if there is none
	cluster     string   // of the first Look
	hasClusters bool     // another Look is of another cluster
}

// reading is what one Look has reported.
type reading struct {
	cluster     string
	text        string
	done, total int64     // bytes
	reported    time.Time // of the last Say or Progress
	counted     time.Time // of the last Progress
}

// WithProgress returns a Look whose Say and Progress are shown while the command is silent. Both may be called often,
// and from several goroutines. A text ends with the next one, which may be empty, with ShowWork or EndWork, or
// once neither was called for staleAfter.
func (ui *Console) WithProgress(l engine.Look) engine.Look {
	all := &ui.progress.readings
	r := all.add(l.Cluster.Name)
	l.Say = func(format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		all.update(r, func() {
			r.text = text
			if text == "" || r.isComplete() {
				r.done, r.total = 0, 0
			}
		})
	}
	l.Progress = func(done, total int64) {
		all.update(r, func() { r.done, r.total, r.counted = done, total, time.Now() })
	}
	return l
}

func (all *readings) add(cluster string) *reading {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.cluster == "" {
		all.cluster = cluster
	}
	if cluster != "" && cluster != all.cluster {
		all.hasClusters = true
	}
	return &reading{cluster: cluster}
}

func (all *readings) update(r *reading, change func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if time.Since(r.reported) >= staleAfter {
		r.text = "" // new figures belong to other work
	}
	change()
	r.reported = time.Now()
	all.latest = r
}

func (all *readings) forget() {
	all.mu.Lock()
	defer all.mu.Unlock()
	if r := all.latest; r != nil {
		*r = reading{cluster: r.cluster}
	}
	all.latest = nil
}

// describe returns the latest report; "" if there is none, or if it is stale.
func (all *readings) describe(now time.Time) string {
	all.mu.Lock()
	defer all.mu.Unlock()
	r := all.latest
	if r == nil || now.Sub(r.reported) >= staleAfter {
		return ""
	}
	text := strings.TrimSpace(r.text + "  " + r.describeFigures(now))
	if text != "" && all.hasClusters {
		return r.cluster + ": " + text
	}
	return text
}

func (r *reading) isComplete() bool { return r.total > 0 && r.done >= r.total }

func (r *reading) describeFigures(now time.Time) string {
	switch {
	case now.Sub(r.counted) >= staleAfter:
		return ""
	case r.total > 0:
		return fmt.Sprintf("%d%% of %s", 100*min(r.done, r.total)/r.total, size.Format(r.total))
	case r.done > 0:
		return size.Format(r.done)
	}
	return ""
}
