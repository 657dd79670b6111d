// Package truthtest compares plans with what runs do. It generates clusters of genuine etcd
// processes and playbooks for them, plans each playbook, carries the plan out, and reports every
// value that the plan had stated as known and that was another one in the run. It knows all task
// types and shipped playbooks, and nothing of how the engine plans.
//
// A case has a number, CLUSTER.PLAYBOOK, from which everything in it is derived. The playbooks of
// a cluster are run one after the other, each on what the ones before have left.
//
// Begin reading with TestPlansAreTrue, then at trial.differences.
package truthtest

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		os.Exit(onhost.Serve(ctx, tasks.Verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	sandboxtest.Main(m)
}

const (
	clusters  = 50 // in all
	casesEach = 21 // playbooks for each
)

// TestPlansAreTrue: what a plan states as known is what the run does.
func TestPlansAreTrue(t *testing.T) {
	t.Parallel()
	for number := range clusters {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			t.Parallel()
			conntest.SkipSlow(t, "starts a cluster")
			c := newCluster(t, number)
			for n := 1; n <= casesEach; n++ {
				c.try(n)
			}
			c.summarize()
		})
	}
}
