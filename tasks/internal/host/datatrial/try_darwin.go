package datatrial

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/onhost"
)

// Try runs no etcd, which would connect to the peers in the data.
func Try(context.Context, onhost.Root, Request, func(output []byte) string) Result {
	return notTried("macOS has no network namespaces")
}
