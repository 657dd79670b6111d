//go:build !companion

package restore

import "github.com/etcdplay/etcdplay/tasks/onhost"

// Verbs lists the operations that restore snapshots on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{
		onhost.Define("snapshot-restore", restoreOnHost),
		onhost.Define("snapshot-consume", consumeOnHost),
		onhost.Define("snapshot-unpack", unpackSnapshot),
	}
}
