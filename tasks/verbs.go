//go:build !companion

package tasks

import (
	"slices"

	"github.com/etcdplay/etcdplay/tasks/certs"
	"github.com/etcdplay/etcdplay/tasks/clientcert"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/jobs/defrag"
	"github.com/etcdplay/etcdplay/tasks/onhost"
	"github.com/etcdplay/etcdplay/tasks/salvage"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
	"github.com/etcdplay/etcdplay/tasks/upgrade"
)

// Verbs lists the operations that task types run on a host in a process of this program.
func Verbs() []onhost.Verb {
	return slices.Concat(etcd.Verbs(), snapshot.Verbs(), salvage.Verbs(), upgrade.Verbs(), clientcert.Verbs(), certs.Verbs(), defrag.Verbs())
}
