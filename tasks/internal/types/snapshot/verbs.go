//go:build !companion

package snapshot

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rebuild"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/restore"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/save"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/undo"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/verify"
)

// Verbs lists the operations of this package that run on a host.
func Verbs() []onhost.Verb {
	others := []onhost.Verb{onhost.Define(rebuild.Verb, rebuild.Build), accounts.Verb()}
	return slices.Concat(save.Verbs(), verify.Verbs(), restore.Verbs(), undo.Verbs(), memberdata.Verbs(), others)
}
