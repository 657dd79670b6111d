package eval

import (
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
)

type logEnd struct {
	Term  uint64 `cty:"term"`
	Index uint64 `cty:"index"`
}

type hostLog struct {
	logEnd
	Exists bool `cty:"exists"`
}

func findLongerLogs(logs map[string]hostLog, than logEnd) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(logs)), func(host string) bool {
		log := world.WALEnd{Term: logs[host].Term, Index: logs[host].Index}
		return !logs[host].Exists || !log.IsAfter(world.WALEnd{Term: than.Term, Index: than.Index})
	})
}
