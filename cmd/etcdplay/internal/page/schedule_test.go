package page

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Rounds that run at once are drawn side by side, and no member counts as healthy during a command on one.
func TestParallelRounds(t *testing.T) {
	var plan planfile.Plan
	for _, name := range []string{"first", `reboot["a"]`, `reboot["b"]`, `reboot["c"]`, "last"} {
		s := planfile.Step{Kind: runs.TaskEntry, Address: "task." + name, Name: "task." + name, Effect: engine.Change, Needed: true}
		if name[0] == 'r' {
			s.Parallel, s.Unjudged = 2, true
		}
		plan.Steps = append(plan.Steps, s)
	}
	slots, total := schedule(newTree(&plan, nil), func(*step) time.Duration { return time.Second })
	var begins []int64
	for _, s := range slots {
		begins = append(begins, s.from.Unix())
	}
	if want := []int64{0, 1, 1, 2, 3}; !slices.Equal(begins, want) || total != 4*time.Second {
		t.Errorf("got %v and %s, want %v and 4s", begins, total, want)
	}
	var tones []string
	for _, l := range plannedLevels(slots, world.Budget{Known: true, Voters: 3, Healthy: 3, Quorum: 2}, planBegins.Add(total)) {
		tones = append(tones, fmt.Sprint(l.Tone(), " ", l.from.Unix(), "-", l.to.Unix()))
	}
	if want := []string{"spare 0-1", "unknown 1-3", "spare 3-4"}; !slices.Equal(tones, want) {
		t.Errorf("got %q, want %q", tones, want)
	}
}
