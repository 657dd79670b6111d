//go:build !companion

package verify

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
	"github.com/etcdplay/etcdplay/tasks/internal/host/datatrial"
)

// tryDataOnHost lets a member's own etcd start on a copy of its data directory.
func tryDataOnHost(ctx context.Context, root onhost.Root, q datatrial.Request) (datatrial.Result, error) {
	return datatrial.Try(ctx, root, q, etcdlog.FailureIn), nil
}
