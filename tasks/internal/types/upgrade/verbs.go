//go:build !companion

package upgrade

import (
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
)

// Verbs lists the operations that this package runs on a host.
func Verbs() []onhost.Verb { return v2data.Verbs() }
