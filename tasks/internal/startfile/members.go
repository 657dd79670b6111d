package startfile

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/pki"
)

// memberTimeout bounds the reading of another host, which may be lost.
const memberTimeout = 10 * time.Second

// readEach finds the files of hosts side by side, and calls read for each. The set of a host that cannot be read is empty.
func readEach(ctx context.Context, l engine.Look, hosts []string, read func(context.Context, conn.Reader, *Set) error) []Set {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	sets := make([]Set, len(hosts))
	if l.At == nil {
		return sets
	}
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() {
			if r, err := l.At(ctx, host); err == nil {
				if s, err := FindOn(ctx, r, l.Cluster); err == nil && read(ctx, r, s) == nil {
					sets[i] = *s
				}
			}
		})
	}
	wg.Wait()
	return sets
}

// ReadRestrictions returns the allowed names and the revocation lists of the members on these hosts, for both sides.
func ReadRestrictions(ctx context.Context, l engine.Look, hosts []string) (all []pki.Verifier) {
	for i, s := range readEach(ctx, l, hosts, func(ctx context.Context, r conn.Reader, s *Set) error { return s.read(ctx, r, s.revocations()) }) {
		all = append(all, s.Clients.Restrictions(hosts[i]), s.Peers.Restrictions(hosts[i]))
	}
	return all
}

func (s *Set) revocations() []*pki.File {
	return lists.Filter(s.files(), func(f *pki.File) bool { return f.Content == pki.Revocations })
}
