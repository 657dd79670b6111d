package dbcheck

import (
	"encoding/json"

	"github.com/etcdplay/etcdplay/engine/world"
)

// SkipsEntry is the entry of the bucket "meta" that lists each Skip of the data's history, as JSON. etcd ignores the
// entry, and copies it to new members and into snapshots.
const SkipsEntry = "etcdplay_skips"

// ParseSkips reads the value of SkipsEntry, which may be missing.
func ParseSkips(value []byte) (skips []world.Skip) {
	_ = json.Unmarshal(value, &skips) // without them, a loss is only counted too high
	return skips
}
