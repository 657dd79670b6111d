package etcd2

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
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
			port, _, _ := inspect.FindListener(ctx, l.Host.Dial, l.Cluster.PeerURLs[host], readTimeout) // a plan then knows of none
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
				why = whyNotAtRest(ctx, r, l.Cluster.On(host), l.Cluster.UnitOn(host, a.Unit))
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
func whyNotAtRest(ctx context.Context, r conn.Reader, c engine.Cluster, unit string) string {
	c.Unit = unit
	h, err := inspect.Read(ctx, r, c)
	switch u := h.Unit; {
	case err != nil:
		return err.Error()
	case !h.IsStopped():
		return unit + " is " + u.ActiveState
	case h.Unowned:
		return h.DescribeUnowned()
	case h.NoUnit, u.LoadState == "masked", u.Held:
		return ""
	case u.NeedDaemonReload:
		return "systemd has not read the changed files of " + unit
	case etcdunit.IsMasked(u):
		return ""
	}
	return unit + " is stopped but not masked, so it could start again, for example at the next boot"
}
