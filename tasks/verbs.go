//go:build !companion

package tasks

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/types/certs"
	"github.com/etcdplay/etcdplay/tasks/internal/types/defrag"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot"
	"github.com/etcdplay/etcdplay/tasks/internal/types/upgrade"
)

// Verbs lists the operations that task types run on a host in a process of this program.
func Verbs() []onhost.Verb {
	return slices.Concat(examine.Verbs(), snapshot.Verbs(), salvage.Verbs(), upgrade.Verbs(), clientcert.Verbs(), certs.Verbs(), defrag.Verbs())
}
