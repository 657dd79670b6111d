package runs

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// otherAnswers is how long FindWorking waits for further hosts after one has answered. An engine
// claims all hosts that it reaches, so one answer nearly always tells.
const otherAnswers = 300 * time.Millisecond

// FindWorking returns the process of another run that works on the cluster of p now; nil if none is
// known. It looks at the locks in env.StateDir and, unless env.Lease is nil, at the claims on the
// hosts. It takes neither. If it finds a claim, it waits up to ten seconds for a sign of life.
func FindWorking(ctx context.Context, p *engine.Program, env Env) *Holder {
	var ended []string // origins of locks that nobody has
	for _, name := range lockNames(p.Cluster) {
		var h Holder
		path := lockPath(env.StateDir, name)
		// To try the lock itself could refuse a run that begins at this moment.
		if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &h) != nil || !engine.IsRunID(h.RunID) {
			continue
		}
		if r, err := readRunIn(env.StateDir, h.RunID, readLinesOfEnded); err == nil && r.State == RunGoing && h.RunID != env.Identity.ID {
			return &h
		}
		ended = append(ended, originOf(path))
	}
	if env.Lease == nil {
		return nil
	}
	reader := &Lease{Host: env.Lease.Host, claim: claim{ID: "reader"}, hosts: map[string]*leasedHost{}}
	for _, spec := range leaseHosts(p, env.Identity) {
		if slices.Contains(p.Cluster.Members, spec.Name) {
			reader.hosts[spec.Name] = &leasedHost{spec: spec}
		}
	}
	return reader.awaitRenewal(ctx, func(r *rival) bool {
		return r.RunID == env.Identity.ID || r.Origin != "" && slices.Contains(ended, r.Origin)
	})
}

// awaitRenewal returns the holder of a claim as soon as that is renewed. It returns nil once all claims
// are gone or have missed a renewal: their engines may be dead.
func (l *Lease) awaitRenewal(ctx context.Context, ignores func(*rival) bool) *Holder {
	first := map[string]string{} // lines when they were first seen
	for {
		rivals := slices.DeleteFunc(l.readClaims(ctx), func(r *rival) bool {
			return r == nil || ignores(r) || r.lease.Age > r.staleAfter()/2
		})
		for _, r := range rivals {
			if seen, known := first[r.host+" "+r.ID]; !known {
				first[r.host+" "+r.ID] = r.lease.Line
			} else if seen != r.lease.Line {
				return &r.Holder
			}
		}
		if len(rivals) == 0 || !engine.Sleep(ctx, leaseStale/80) {
			return nil
		}
	}
}

// readClaims returns the claim of each host; nil for one that has none or does not answer.
func (l *Lease) readClaims(ctx context.Context) []*rival {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := sync.OnceFunc(func() { time.AfterFunc(otherAnswers, cancel) })
	hosts := l.presentHosts()
	rivals := make([]*rival, len(hosts))
	askHosts(ctx, lateAnswer, hosts, func(ctx context.Context, i int) (err error) {
		if rivals[i], err = l.claimHost(ctx, hosts[i], true); err == nil {
			answered()
		}
		return err
	})
	return rivals
}
