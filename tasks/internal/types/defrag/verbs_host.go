//go:build !companion

package defrag

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/onhost"
)

// Verbs lists the operations that this package runs on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{defineVerb(checkVerb, checkAccess), defineVerb(replaceVerb, replace), defineVerb(awaitVerb, awaitEnd)}
}

func defineVerb(name string, do func(ctx context.Context, database string) error) onhost.Verb {
	return onhost.Define(name, func(ctx context.Context, root onhost.Root, q request) (struct{}, error) {
		return struct{}{}, do(ctx, root.Path(q.Database))
	})
}
