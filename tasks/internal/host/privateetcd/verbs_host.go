//go:build !companion

package privateetcd

import (
	"context"

	"go.etcd.io/etcd/server/v3/etcdmain"

	"github.com/etcdplay/etcdplay/engine/onhost"
)

// Verbs lists what a program must serve so that Start can use the etcd that is built in.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(builtInVerb, runBuiltIn)} }

// runBuiltIn makes this process an etcd, and does not return.
func runBuiltIn(_ context.Context, _ onhost.Root, flags []string) (none struct{}, err error) {
	etcdmain.Main(append([]string{"etcd"}, flags...))
	return none, nil
}
