package gather

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
)

// One reading shows a state. Whether a member makes progress, and how fast it is now, takes two. This file reads the
// members twice, and watch_hosts.go their hosts.

const (
	// shortWindow is how long a plain check watches, if it has a reason.
	shortWindow = 2 * time.Second
	// sampleTimeout limits one reading. A member or a host that takes longer is left out.
	sampleTimeout = 3 * time.Second
	// writePause is the time between two test requests to the same member.
	writePause = 100 * time.Millisecond

	// A plain check of a healthy cluster sends each voter glimpseWrites requests, and begins none after glimpseTime.
	glimpseWrites = 3
	glimpseTime   = 100 * time.Millisecond

	// Above these times, a plain check watches. They only choose where to look, and judge nothing.
	suspectFsync = 20 * time.Millisecond
	suspectWrite = 100 * time.Millisecond
)

// Watch sets Facts.Pace if Options.SampleTime asks for it, a member runs and does not serve, or anything hints at
// slowness. mayWrite allows test requests, which add entries to the raft log.
func (g *Reading) Watch(ctx context.Context, mayWrite bool) {
	meter, err := examine.NewMeter(g.look, g.Facts.Endpoints)
	if err != nil {
		return // Begin has returned the same error
	}
	w := memberWatch{meter: meter, cluster: g.Facts.Cluster, mayWrite: mayWrite}
	w.metered = lists.Filter(w.cluster.Members, func(m world.Member) bool { return m.Version != "" && g.Facts.MemberFacts(m.ID).NoMetrics == "" })
	needsWatch := g.options.SampleTime > 0 || g.hasSilentProcess() || g.wasSlow() || w.glimpsesSlowness(ctx)
	if !needsWatch {
		return
	}
	p := &g.Facts.Pace
	p.Window = cmp.Or(g.options.SampleTime, shortWindow)
	p.IsWanted = g.options.SampleTime > 0
	var all sync.WaitGroup
	all.Go(func() { p.Members, p.Writes = w.watch(ctx, p.Window) })
	all.Go(func() { p.Activity = g.watchHosts(ctx, p.Window) })
	all.Go(func() { g.showElapsed(ctx, p.Window) })
	all.Wait()
}

// hasSilentProcess reports whether an etcd is seen to run, and does not serve.
func (g *Reading) hasSilentProcess() bool {
	leader := g.Facts.MemberFacts(g.Facts.Cluster.Leader)
	onlyRuns := func(m world.Member) bool {
		// A transfer may fill the member's link, so that nothing else gets an answer.
		isSeenToRun := m.Version != "" || slices.Contains(leader.Connected, m.ID)
		return isSeenToRun && m.Health != world.Healthy
	}
	return slices.ContainsFunc(g.Facts.Cluster.Members, onlyRuns) || slices.ContainsFunc(g.hosts, g.isSilentOn)
}

func (g *Reading) isSilentOn(h *hostReader) bool {
	return h.Process != nil && !h.Frozen && !h.Loops && g.Facts.ServingOn(h.Name) == nil
}

// wasSlow reports whether the first reading has a sign of slowness, which may be old.
func (g *Reading) wasSlow() bool {
	hadSlowDisk := func(m examine.MemberFacts) bool { return max(m.Fsync.P99, m.Commit.P99) > 10*suspectFsync }
	isBehind := func(m world.Member) bool { return m.Lag > world.MaxLag }
	return slices.ContainsFunc(g.Facts.Members, hadSlowDisk) || slices.ContainsFunc(g.Facts.Cluster.Members, isBehind)
}

func (g *Reading) showElapsed(ctx context.Context, window time.Duration) {
	const step = 250 * time.Millisecond
	if g.options.ShowSampling == nil {
		return
	}
	for began := time.Now(); time.Since(began) < window && ctx.Err() == nil; engine.Sleep(ctx, step) {
		g.options.ShowSampling(time.Since(began))
	}
}

// memberWatch measures the members through their client URLs.
type memberWatch struct {
	meter    examine.Meter
	cluster  world.Cluster
	metered  []world.Member // whose metrics can be read
	mayWrite bool
}

// glimpsesSlowness tries a few requests. A member counts from its start, so its figures hide a disk that was fast for
// long and is slow now, and an idle member measures nothing.
func (w memberWatch) glimpsesSlowness(ctx context.Context) bool {
	if !w.mayWrite {
		return false
	}
	changes, writes := w.measure(ctx, func() map[string]facts.Writes {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		began := time.Now()
		return w.sendWrites(limited, func(sent int) bool { return sent < glimpseWrites && time.Since(began) < glimpseTime })
	})
	return slices.ContainsFunc(w.cluster.Members, func(m world.Member) bool {
		return changes[m.ID].Fsync.Mean() > suspectFsync || writes[m.ID].Percentile(1) > suspectWrite
	})
}

func (w memberWatch) watch(ctx context.Context, window time.Duration) (map[string]pace.Change, map[string]facts.Writes) {
	return w.measure(ctx, func() map[string]facts.Writes {
		limited, cancel := context.WithTimeout(ctx, window)
		defer cancel()
		writes := w.sendWrites(limited, func(int) bool { return engine.Sleep(limited, writePause) })
		<-limited.Done()
		return writes
	})
}

// measure reads all members before and after meanwhile. A member that does not answer the first time is not asked again.
func (w memberWatch) measure(ctx context.Context, meanwhile func() map[string]facts.Writes) (map[string]pace.Change, map[string]facts.Writes) {
	first := w.readCounters(ctx, w.metered)
	writes := meanwhile()
	answered := lists.Filter(w.metered, func(m world.Member) bool { return !first[m.ID].At.IsZero() })
	changes := map[string]pace.Change{}
	for id, last := range w.readCounters(ctx, answered) {
		if change, ok := pace.Compare(first[id], last); ok {
			if len(writes) > 0 { // these are the check's own, and no load
				delete(change.Requests, "Alarm")
				delete(change.Requests, "Status")
			}
			changes[id] = change
		}
	}
	return changes, writes
}

// readCounters returns zero for a member whose metrics cannot be read.
func (w memberWatch) readCounters(ctx context.Context, members []world.Member) map[string]pace.Counters {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	return askEach(members, func(m world.Member) pace.Counters {
		counters, _ := w.meter.ReadCounters(ctx, m) // the first reading has reported why
		return counters
	})
}

// sendWrites sends each voter one test request after the other, as long as wantsMore says.
func (w memberWatch) sendWrites(ctx context.Context, wantsMore func(sent int) bool) map[string]facts.Writes {
	voters := lists.Filter(w.cluster.Members, func(m world.Member) bool { return w.mayWrite && !m.Learner })
	return askEach(voters, func(m world.Member) facts.Writes {
		roundTrip := make(chan time.Duration, 1)
		go func() { roundTrip <- w.meter.TimeRoundTrip(ctx, m) }()
		writes := w.timeWrites(ctx, m, wantsMore)
		writes.RoundTrip = <-roundTrip
		slices.Sort(writes.Took)
		return writes
	})
}

func (w memberWatch) timeWrites(ctx context.Context, m world.Member, wantsMore func(sent int) bool) (writes facts.Writes) {
	const longWait = 900 * time.Millisecond // a shorter one was only cut off by the end of the window
	for {
		took, err := w.meter.TimeWrite(ctx, w.cluster, m)
		wasCutOff := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded)
		switch {
		case err == nil:
			writes.Took = append(writes.Took, took)
		case took >= longWait:
			writes.Took = append(writes.Took, took)
			writes.Unanswered++
		case wasCutOff:
			return writes
		default:
			writes.Refused = err.Error()
			return writes
		}
		if !wantsMore(len(writes.Took)) {
			return writes
		}
	}
}

// askEach asks all members at once, and returns their answers by ID.
func askEach[A any](members []world.Member, ask func(world.Member) A) map[string]A {
	answers := map[string]A{}
	for i, answer := range lists.MapParallel(members, ask) {
		answers[members[i].ID] = answer
	}
	return answers
}
