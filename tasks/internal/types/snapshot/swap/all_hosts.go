package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// allHosts is what a swap has read on all hosts of the cluster.
type allHosts struct {
	hosts      []world.HostEvidence
	restorings []world.Restoring
	verdict    world.Verdict // on omitted members and later writes
	err        error
}

// readOnce lets swaps that run at the same time share a reading. A swap that comes after its end reads again, so nothing
// is remembered. The key has all that the reading depends on.
func readOnce[T any](l engine.Look, read func() T, key ...any) T {
	reading, _, _ := memo.Shared[singleflight.Group](l.Kept).Do(fmt.Sprintf("%T %#v", *new(T), key), func() (any, error) { return read(), nil })
	return reading.(T)
}

// readAllHosts reads the hosts in parallel.
func (a swapArgs) readAllHosts(ctx context.Context, l engine.Look) allHosts {
	isPlan := l.Began.IsZero()
	read := func() (all allHosts) {
		var markers sync.WaitGroup
		var markerErr, hostErr error
		markers.Go(func() { all.restorings, markerErr = readRestorings(ctx, l, a) })
		all.hosts, _, hostErr = oldhosts.InspectHosts(ctx, l, a.Lost, isPlan) // a plan has to notice the settings that it changes
		markers.Wait()
		all.verdict = a.judgeOmitted(ctx, l, all.hosts)
		if a.KeepsAll {
			all.verdict.Checks = append(all.verdict.Checks, judgeLaterWrites(findLaterWrites(ctx, l, a.Lost), l.RunID).Checks...)
		}
		all.err = cmp.Or(hostErr, markerErr)
		return all
	}
	return readOnce(l, read, a.Restored, a.dataDir(l.Cluster), a.Lost, a.LostMembers, a.KeepsAll)
}

// readRestorings reads from all hosts at once what they were restored from in this run.
func readRestorings(ctx context.Context, l engine.Look, a swapArgs) ([]world.Restoring, error) {
	found, errs := make([][]world.Restoring, len(l.Cluster.Members)), make([]error, len(l.Cluster.Members))
	var hosts sync.WaitGroup
	for i, name := range l.Cluster.Members {
		if !slices.Contains(a.Lost, name) {
			hosts.Go(func() { found[i], errs[i] = readRestoring(ctx, l, a, name) })
		}
	}
	hosts.Wait()
	return slices.Concat(found...), cmp.Or(errs...)
}

// readRestoring does that for one host. It returns nothing if the host has no data of this run.
func readRestoring(ctx context.Context, l engine.Look, a swapArgs, host string) ([]world.Restoring, error) {
	r, err := l.At(ctx, host)
	if err != nil {
		return nil, nil // another check reports unreachable hosts
	}
	dir := a.dataDir(l.Cluster)
	for _, dir := range []string{a.Restored, otherForm(dir, a.Restored), dir} {
		m, ok, err := provenance.ReadMarker(ctx, r, l.Cluster.PathOn(host, dir))
		if errors.Is(err, engine.ErrImagined) {
			return nil, err
		}
		if err == nil && ok && m.Run == l.RunID {
			return []world.Restoring{{Host: host, Sum: m.Sum, Token: m.Token, InitialCluster: m.InitialCluster, Digest: m.Digest}}, nil
		}
	}
	return nil, nil
}
