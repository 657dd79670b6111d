package rehearsal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

const (
	// loadInterval is the time between two writes to the whole cluster.
	loadInterval = 25 * time.Millisecond
	// writePatience is how long a write may take. Others are sent meanwhile.
	writePatience = 10 * time.Second
	// redialAfter is for how long a member may accept nothing until its client is made anew: it may
	// have other certificates since.
	redialAfter = 3 * time.Second
)

// Load is a light load of writes by clients of all hosts of a cluster, whether or not a member runs
// there. Each write needs a quorum and its disks as any other. But it has a condition that never
// holds, so that keys and revisions stay what they are.
type Load struct {
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex
	accepted []time.Time // in order
}

// StartLoad begins to write to the cluster of a sandbox.
func StartLoad(s *sandbox.Sandbox, dial Dial) *Load {
	ctx, stop := context.WithCancel(context.Background())
	l := &Load{stop: stop}
	hosts := s.Hosts()
	for i, h := range hosts {
		l.clients.Go(func() {
			engine.Sleep(ctx, time.Duration(i)*loadInterval)
			for ctx.Err() == nil {
				if c, err := dial(s, h.ClientURL()); err == nil {
					l.write(ctx, c, time.Duration(len(hosts))*loadInterval)
					// Nothing is left to be sent.
					_ = c.Close()
				}
				engine.Sleep(ctx, loadInterval)
			}
		})
	}
	return l
}

// write writes until ctx ends, or nothing was accepted for long.
func (l *Load) write(ctx context.Context, c *clientv3.Client, interval time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	var writes sync.WaitGroup
	defer writes.Wait()
	defer cancel()
	answers := make(chan struct{}, 1)
	last := time.Now()
	tick := time.Tick(interval)
	for time.Since(last) < redialAfter {
		select {
		case <-ctx.Done():
			return
		case <-answers:
			last = time.Now()
		case <-tick:
			writes.Go(func() {
				if !tryWrite(ctx, c) {
					return
				}
				l.noteAccepted()
				select {
				case answers <- struct{}{}:
				default:
				}
			})
		}
	}
}

// tryWrite reports whether the cluster accepts a write. Etcd checks the condition when the write
// has gone through all members that it needs. So it does at the user: a write that is refused because
// the run has turned authentication on counts.
func tryWrite(ctx context.Context, c *clientv3.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, writePatience)
	defer cancel()
	const key = "etcdplay/rehearsal/load"
	_, err := c.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "<", 0)).Then(clientv3.OpPut(key, "x")).Commit()
	return err == nil || errors.Is(err, rpctypes.ErrUserEmpty)
}

func (l *Load) noteAccepted() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.accepted = append(l.accepted, time.Now())
}

// Stop ends the load.
func (l *Load) Stop() {
	l.stop()
	l.clients.Wait()
}

// Stall returns the longest time between two moments without an accepted write. Call it after Stop.
func (l *Load) Stall(from, to time.Time) time.Duration { return longestGap(l.accepted, from, to) }

// longestGap returns the longest part of from … to that has none of the times, which are in order.
func longestGap(times []time.Time, from, to time.Time) time.Duration {
	i, _ := slices.BinarySearchFunc(times, from, time.Time.Compare)
	longest, last := time.Duration(0), from
	for ; i < len(times) && times[i].Before(to); i++ {
		longest, last = max(longest, times[i].Sub(last)), times[i]
	}
	return max(longest, to.Sub(last))
}
