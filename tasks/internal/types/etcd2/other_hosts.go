package etcd2

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// otherHostsTimeout is for checking all other hosts.
const otherHostsTimeout = 15 * time.Second

// checkOtherHosts checks that etcd is stopped on all other hosts of the cluster, and cannot
// start. It reads the unit on hosts that are not lost, and tries the peer port of all. held
// and answering are the findings, as in forceState.
func checkOtherHosts(ctx context.Context, l engine.Look, a forceArgs) (held map[string]string, answering []string) {
	ctx, cancel := context.WithTimeout(ctx, otherHostsTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	held = map[string]string{}
	for _, host := range l.Cluster.Members {
		if host == l.Host.Name() {
			continue
		}
		wg.Go(func() {
			port, _, _ := inspect.FindListener(ctx, l.Host.Dial, l.Cluster.PeerURLs[host], v2client.ReadTimeout) // a plan then knows of none
			mu.Lock()
			defer mu.Unlock()
			if port != "" {
				answering = append(answering, host+" ("+port+")")
			}
		})
		if slices.Contains(a.Lost, host) || l.At == nil {
			continue
		}
		wg.Go(func() {
			why := ""
			switch r, err := l.At(ctx, host); {
			case errors.Is(err, conn.ErrUnreachable):
				why = err.Error()
			case err != nil:
				why = "the host answers, so it is not lost, but refuses the connection: " + err.Error()
			default:
				why = whyNotAtRest(ctx, r, host, l.Cluster.On(host), l.Cluster.UnitOn(host, a.Unit))
			}
			mu.Lock()
			defer mu.Unlock()
			if why != "" {
				held[host] = why
			}
		})
	}
	wg.Wait()
	slices.Sort(answering)
	return held, answering
}

// whyNotAtRest says why etcd runs or could start on a host, or "".
func whyNotAtRest(ctx context.Context, r conn.Reader, host string, c engine.Cluster, unit string) string {
	c.Unit = unit
	h, err := inspect.Read(ctx, r, c)
	if err != nil {
		return err.Error()
	}
	if h.IsStopped() && h.Unowned {
		return h.DescribeUnowned()
	}
	if q := quorum.CheckAtRest(h.Evidence(host)); !q.Holds {
		return q.Text
	}
	return ""
}

func (a forceArgs) findOmitted(ctx context.Context, l engine.Look, live world.Cluster) oldcluster.Omitted {
	return oldcluster.FindOmitted(ctx, l, lists.Without(l.Cluster.Members, a.Lost...), live)
}

// findLossOfForce finds the writes that the other members have accepted since an interruption. The survivor may lack them.
func findLossOfForce(ctx context.Context, l engine.Look, a forceArgs, _ *world.World) engine.Loss {
	if l.Host == nil {
		return engine.Loss{}
	}
	others := lists.Without(l.Cluster.Members, l.Host.Name())
	return oldcluster.FindLaterWrites(ctx, l, lists.Without(others, a.Lost...))
}
