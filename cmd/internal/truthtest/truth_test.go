// Package truthtest compares plans with what runs do. It generates clusters of genuine etcd
// processes and playbooks for them, plans each playbook, carries the plan out, and reports every
// value that the plan had stated as known and that was another one in the run. It knows all task
// types and shipped playbooks, and nothing of how the engine plans.
//
// A case has a number, CLUSTER.PLAYBOOK, from which everything in it is derived. The playbooks of
// a cluster are run one after the other, each on what the ones before have left. Each day's tests
// take other clusters. ETCDPLAY_TRUTH is how many, or all; ETCDPLAY_DAY is the day; and
// ETCDPLAY_TRUTH_CASE takes one cluster, up to one playbook: 17.4.
//
// Begin reading with TestPlansAreTrue, then at trial.differences.
package truthtest

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/onhost"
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
	clusters     = 50 // in all
	casesEach    = 21 // playbooks for each
	clustersADay = 2
)

// TestPlansAreTrue: what a plan states as known is what the run does.
func TestPlansAreTrue(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts clusters")
	}
	chosen, last := chooseClusters(t)
	for _, number := range chosen {
		t.Run(fmt.Sprint("cluster=", number), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, number)
			for n := 1; n <= last; n++ {
				c.try(n)
			}
			c.summarize()
		})
	}
}

// chooseClusters returns the numbers of the clusters to take, and that of the last playbook.
func chooseClusters(t *testing.T) (chosen []int, last int) {
	t.Helper()
	if env := os.Getenv("ETCDPLAY_TRUTH_CASE"); env != "" {
		cluster, playbook, both := strings.Cut(env, ".")
		number, err := strconv.Atoi(cluster)
		last = casesEach
		if err == nil && both {
			last, err = strconv.Atoi(playbook)
		}
		if err != nil {
			t.Fatalf("ETCDPLAY_TRUTH_CASE=%s: want a number, such as 17 or 17.4", env)
		}
		return []int{number}, last
	}
	wanted := clustersADay
	switch env := os.Getenv("ETCDPLAY_TRUTH"); env {
	case "":
	case "all":
		wanted = clusters
	default:
		var err error
		if wanted, err = strconv.Atoi(env); err != nil {
			t.Fatalf("ETCDPLAY_TRUTH=%s: want a number, or all", env)
		}
	}
	day := programtest.Day(t)
	for i := range wanted {
		chosen = append(chosen, (day*clustersADay+i)%clusters)
	}
	return chosen, casesEach
}
