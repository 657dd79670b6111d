//go:build !companion

package salvage

import (
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/assemble"
)

// Verbs lists the operations of this package that run in a process of their own.
func Verbs() []onhost.Verb { return append(assemble.Verbs(), onhost.Define(listVerb, listFiles)) }
