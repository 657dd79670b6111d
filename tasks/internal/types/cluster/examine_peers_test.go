package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// TestApart lets two of three members listen at other ports than they advertise. They still connect to the
// first, and no longer to each other.
func TestApart(t *testing.T) {
	t.Parallel()
	for _, releases := range [][]string{{"3.4", "3.4", "3.5"}, {"3.6", "3.6", "3.7"}} {
		t.Run(strings.Join(releases, ","), func(t *testing.T) {
			t.Parallel()
			c := bootReleases(t, releases...)
			await := func(want string) {
				t.Helper()
				for ctx := within(t, time.Minute); ; time.Sleep(100 * time.Millisecond) {
					e, err := examine.Examine(t.Context(), c.look(), nil, false) // the last reading is whole too
					known, got := 0, ""
					for i, f := range e.Members {
						if f.ConnectedKnown {
							known++
						}
						for _, other := range e.Members {
							if f.IsApart(other) {
								got += e.Cluster.Members[i].Name
							}
						}
					}
					if known == 3 && got == want {
						return
					}
					if ctx.Err() != nil {
						t.Fatalf("%d members know their connections, and %q are apart, want %q (%v)", known, got, want, err)
					}
				}
			}
			await("")
			// Only the first may lead. If another did, the third would have no leader, and would never serve.
			for _, n := range c.nodes[1:] {
				n.stopProcess()
			}
			for i, n := range c.nodes[1:] {
				advertised := mustURL(t, n.peer)
				n.peer = freeURL(t, advertised.Hostname())
				c.run(n, releases[i+1], "--election-timeout", "50000", "--initial-election-tick-advance=false")
			}
			await("bc")
		})
	}
}
