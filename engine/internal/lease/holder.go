package lease

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// otherAnswers is how long FindHolder waits for further hosts after one has answered. An engine
// claims all hosts that it reaches, so one answer nearly always tells.
const otherAnswers = 300 * time.Millisecond

// FindHolder returns the process of another run than id that has the lock or the lease; nil if none is known.
func FindHolder(ctx context.Context, l *Lease, p *engine.Program, id engine.Identity, stateDir string) *outcome.Holder {
	var ended []string // origins of locks that nobody has
	for _, name := range lockNames(p) {
		var h outcome.Holder
		path := lockPath(stateDir, name)
		// To try the lock itself could refuse a run that begins at this moment.
		if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &h) != nil || !engine.IsRunID(h.RunID) {
			continue
		}
		if r, err := history.ReadBriefly(stateDir, h.RunID); err == nil && r.State == history.RunGoing && h.RunID != id.ID {
			return &h
		}
		ended = append(ended, originOf(path))
	}
	if l == nil {
		return nil
	}
	reader := &Lease{Host: l.Host, claim: claim{ID: "reader"}, hosts: findMemberHosts(p, id)}
	return reader.awaitRenewal(ctx, func(r *rival) bool {
		return r.RunID == id.ID || r.Origin != "" && slices.Contains(ended, r.Origin)
	})
}

// findMemberHosts returns the hosts of the cluster's members, by name.
func findMemberHosts(p *engine.Program, id engine.Identity) map[string]*leasedHost {
	hosts := map[string]*leasedHost{}
	for _, spec := range leaseHosts(p, id) {
		if slices.Contains(p.Cluster.Members, spec.Name) {
			hosts[spec.Name] = &leasedHost{spec: spec}
		}
	}
	return hosts
}

// awaitRenewal returns the holder of a claim as soon as that is renewed. It returns nil once all claims
// are gone or have missed a renewal: their engines may be dead.
func (l *Lease) awaitRenewal(ctx context.Context, ignores func(*rival) bool) *outcome.Holder {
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
