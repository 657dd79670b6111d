//go:build !companion

package memberdata

import "github.com/etcdplay/etcdplay/engine/onhost"

// Verbs lists the operations that read data directories on a host.
func Verbs() []onhost.Verb {
	return []onhost.Verb{
		onhost.Define("data-dir", Read),
		onhost.Define("data-dir-usage", ReadUsage),
		onhost.Define("data-dir-members", ReadMembership),
		onhost.Define("data-dir-later-writes", CountLaterWrites),
		onhost.Define("data-dir-database", ReadDatabase),
		onhost.Define("data-dir-log", ReadLog),
		onhost.Define("data-dir-excerpt", ReadExcerpt),
	}
}
