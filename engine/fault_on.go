//go:build faultinject

package engine

import (
	"os"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// connections matches the names of what a Kept holds beside readings: clients with their routes, credentials and
// timeouts, and the locks of fetched files.
var connections = lazyregexp.New(`^(etcd clients|etcd login|routes|election timeout|client certificates .*|/.*\.lock)$`)

// isForgotten makes a Kept forget every reading at once if ETCDPLAY_FORGET is set. A test then shows that no decision
// depends on a reading being kept.
func isForgotten(name string) bool {
	return os.Getenv("ETCDPLAY_FORGET") != "" && !connections.MatchString(name)
}
