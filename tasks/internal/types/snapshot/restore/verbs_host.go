//go:build !companion

package restore

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
)

// Verbs lists the operations that restore snapshots on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{
		onhost.Define("snapshot-restore", inWorkplace(restoreOnHost)),
		onhost.Define("snapshot-consume", inWorkplace(consumeOnHost)),
		onhost.Define("snapshot-continue", inWorkplace(continueOnHost)),
		onhost.Define("snapshot-unpack", unpackSnapshot),
	}
}

type restoring = func(context.Context, onhost.Root, restoreRequest) (provenance.Marker, error)

func inWorkplace(restore restoring) restoring {
	return func(ctx context.Context, root onhost.Root, q restoreRequest) (provenance.Marker, error) {
		if err := q.Workplace.Enter(q.Marker.Snapshot); err != nil {
			return q.Marker, err
		}
		return restore(ctx, root, q)
	}
}
