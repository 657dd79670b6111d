package rehearsecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
)

// rehearseFaults tries what happens if the run stops at each of its steps. f is that of rehearseOnce.
func rehearseFaults(ctx context.Context, ui *console.Console, r *rehearsing, f *rehearsal.Faults, dir string) ([]rehearsal.Stop, error) {
	steps := len(f.Steps())
	if steps == 0 {
		return nil, nil
	}
	f.Dir, f.Dial, f.Environ, f.Parallel = dir, dialTwin, ui.Site.Environ, min(f.Parallel, steps)
	f.Make = func(ctx context.Context, dir string) (*sandbox.Sandbox, error) {
		return makeTwin(ctx, ui, r, dir, func(string) {})
	}
	for _, file := range r.VarsFiles {
		f.Values = append(f.Values, "--vars-file", file)
	}
	for _, v := range r.Vars {
		f.Values = append(f.Values, "--var", v)
		if !slices.Contains(f.Run.Invocation.Vars, v) { // it is sensitive, so the journal does not have it
			f.Secrets = append(f.Secrets, "--var", v)
		}
	}
	ui.Notice("rehearsal", "", fmt.Sprintf("Now the run is stopped, once at each change: %d in all, %d at a time. Each takes a sandbox with %s of memory.",
		steps, f.Parallel, size.Format(f.Needs.Memory)))
	defer ui.EndWork()
	f.Progress = func(done int, doing []string) {
		ui.ShowWork(fmt.Sprintf("%d of %d done; stopping at %s", done, steps, strings.Join(doing, ", ")))
	}
	stops, err := f.Try(ctx)
	if err != nil {
		return nil, runs.ErrInterrupted
	}
	return stops, nil
}
