package rehearsecmd

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/size"
)

// spaceInterval is how often the files of the sandbox are measured during a run.
const spaceInterval = 500 * time.Millisecond

// measureSpace measures during a run how much space it needs on each host. The function that it
// returns ends that, and returns the hosts whose real ones have less.
func (r *realHosts) measureSpace(s *sandbox.Sandbox) func() []rehearsal.Finding {
	highest := map[string][]int64{}
	measure := func() {
		for _, h := range s.Hosts() {
			grown, err := s.Growth(h.Name)
			if err != nil {
				continue // a file has disappeared meanwhile: the next time counts
			}
			if highest[h.Name] == nil {
				highest[h.Name] = make([]int64, len(grown))
			}
			for i, n := range grown {
				highest[h.Name][i] = max(highest[h.Name][i], n)
			}
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	var measuring sync.WaitGroup
	measuring.Go(func() {
		for engine.Sleep(ctx, spaceInterval) {
			measure()
		}
	})
	return func() (findings []rehearsal.Finding) {
		stop()
		measuring.Wait()
		measure()
		for _, h := range r.cluster.Hosts {
			for i, f := range h.FileSystems() {
				if needs := highest[h.Spec.Name]; i < len(needs) && needs[i] > f.Free {
					findings = append(findings, rehearsal.Finding{
						Host: h.Spec.Name,
						Text: fmt.Sprintf("The run needs %s of space on %s, on the disk with %s, which has only %s free.", size.Format(needs[i]), h.Spec.Name, strings.Join(f.Dirs, ", "), size.Format(f.Free)),
						Help: "Remove files there that nothing needs any more, or enlarge the disk.",
					})
				}
			}
		}
		return findings
	}
}
