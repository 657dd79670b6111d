// Package oldcluster finds what an operator may not know of a cluster that a run is about to replace: the members that
// the inventory omits, and the writes that came after the confirmation.
//
// It knows what hosts report of their data. It must not know how that data is read or replaced.
// Begin reading at FindOmitted and FindLaterWrites.
package oldcluster

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// hostTimeout includes the time for sending this program to the host.
const hostTimeout = 5 * time.Minute

// askHost runs a verb on the data of a host's member. newRequest is called just before the request is sent.
func askHost[A any](ctx context.Context, l engine.Look, host, verb string, newRequest func(rawformat.Dirs) any) (answer A, err error) {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	r, err := inspect.Connect(ctx, l, host)
	if err != nil {
		return answer, err
	}
	var start etcdunit.Host
	var reading sync.WaitGroup
	reading.Go(func() { _, start, _ = inspect.ReadStart(ctx, l, host) }) // without a unit, the data may still be in the inventory's directory
	tool, err := onhost.Find(ctx, r)
	reading.Wait()
	if err != nil {
		return answer, err
	}
	dirs := inspect.FindDirs(start.Next, l.Cluster.On(host).DataDir)
	err = tool.Ask(ctx, r, verb, newRequest(dirs), &answer)
	return answer, err
}

// IsSwappedOn reports whether a host is seen to have the data that this run has restored.
func IsSwappedOn(ctx context.Context, l engine.Look, host string) bool {
	r, err := l.At(ctx, host)
	if err != nil {
		return false
	}
	isSwapped, err := provenance.IsRestoredBy(ctx, r, l.Cluster.On(host).DataDir, l.RunID)
	return err == nil && isSwapped
}
