package rehearsal

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Faults tries what happens if a run stops at its steps: each time in a sandbox of its own, whose
// process of the run is killed, and a member with it.
type Faults struct {
	Dir  string // an existing folder for the sandboxes
	Make func(ctx context.Context, dir string) (*sandbox.Sandbox, error)
	Dial Dial
	// Run is the run without faults, which is repeated.
	Run *runs.Record
	// Voters is how many of them were healthy after it.
	Voters int
	// Values are the flags of run that set variables, and Secrets those of them that resume needs again.
	Values, Secrets []string
	Environ         []string // as os.Environ
	Needs           Needs    // of one sandbox
	Parallel        int      // sandboxes at a time
	// Progress is called when something begins or ends. It may be nil.
	Progress func(done int, doing []string)
}

// Steps returns the steps of a run at which it can stop half way: those that change something. Of the
// rounds of a loop that have run at once, there is one: it stops them all.
func (f *Faults) Steps() (steps []runs.RecordedTask) {
	for _, t := range f.Run.Tasks {
		together := func(s runs.RecordedTask) bool {
			return runs.WithoutKeys(s.Address) == runs.WithoutKeys(t.Address) &&
				s.At.Add(-s.Elapsed).Before(t.At) && t.At.Add(-t.Elapsed).Before(s.At)
		}
		if t.Changed && !slices.ContainsFunc(steps, together) {
			steps = append(steps, t)
		}
	}
	return steps
}

// Try tries all steps, and returns what happened at each, in their order. What goes wrong is part of
// that. If ctx ends, the error says so, and all sandboxes are removed.
func (f *Faults) Try(ctx context.Context) ([]Stop, error) {
	steps := f.Steps()
	stops := make([]Stop, len(steps))
	var mu sync.Mutex
	done, doing := 0, []string{}
	report := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
		if f.Progress != nil {
			f.Progress(done, slices.Clone(doing))
		}
	}
	places := make(chan struct{}, f.Parallel)
	var trials sync.WaitGroup
	for i, step := range steps {
		select {
		case places <- struct{}{}:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
		trials.Go(func() {
			defer func() { <-places }()
			report(func() { doing = append(doing, step.Address) })
			stops[i] = f.try(ctx, step)
			report(func() {
				done++
				at := slices.Index(doing, step.Address)
				doing = slices.Delete(doing, at, at+1)
			})
		})
	}
	trials.Wait()
	return stops, context.Cause(ctx)
}

// downTimeout is how long the end of a sandbox may take.
const downTimeout = time.Minute

// mostInterrupted is how long a change may go on until its run is killed.
const mostInterrupted = time.Second

// leastAimed is from which time into a change on a kill has to hit it. A shorter change is often over by then.
const leastAimed = 50 * time.Millisecond

// try has a run stop at one step. What could not be tried is tried once more: the machine may have been
// busy, or the run too fast.
func (f *Faults) try(ctx context.Context, step runs.RecordedTask) Stop {
	// First in the middle of the change, then as soon as it has begun.
	stop := f.tryOnce(ctx, step, min(step.Elapsed/2, mostInterrupted))
	if stop.Status == runs.Skipped && ctx.Err() == nil {
		stop = f.tryOnce(ctx, step, 0)
	}
	return stop
}

// tryOnce is try for a process that is killed a while after the change has begun.
func (f *Faults) tryOnce(ctx context.Context, step runs.RecordedTask, after time.Duration) Stop {
	stop := Stop{Address: step.Address, Host: step.Host, Status: runs.Skipped}
	dir, err := os.MkdirTemp(f.Dir, "stop-")
	if err != nil {
		stop.Message = err.Error()
		return stop
	}
	defer os.RemoveAll(dir)
	s, err := f.Make(ctx, filepath.Join(dir, "sandbox"))
	if err != nil {
		stop.Message = "its sandbox did not start: " + err.Error()
		return stop
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), downTimeout)
		defer cancel()
		// What remains is removed with f.Dir, and its processes end without their folder.
		_ = s.Down(ctx, false)
	}()
	t := trial{Faults: f, s: s, o: Operator{
		State: filepath.Join(dir, "state"), Program: s.Program(), Environ: append(slices.Clone(f.Environ), "ETCDPLAY_INVENTORY="+s.Inventory()),
	}}
	ending, r, err := t.o.RunUntil(ctx, Moment{Task: step.Address, After: after}, nil, t.runArgs()...)
	switch {
	case err != nil:
		stop.Message = err.Error()
		return stop
	case ending.Code == 0:
		stop.Message = "the run succeeded before it could be stopped there"
		return stop
	case !ending.Killed():
		stop.Message = "the run failed at an earlier step: " + ending.cause()
		return stop
	case after >= leastAimed && (r == nil || r.Open == nil || r.Open.Address != step.Address):
		stop.Message = "the change was over before the run could be stopped"
		return stop
	}
	began := time.Now()
	stop.Killed = t.killMember(ctx, r, step.Host)
	stop.Status, stop.Commands, stop.Message = t.goOn(ctx, r)
	stop.Seconds = time.Since(began).Seconds()
	return stop
}
