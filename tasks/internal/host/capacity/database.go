package capacity

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// database is the one that a new member receives. It is empty in a new cluster, and under the v2 API.
type database struct {
	least, most int64 // in bytes; they differ if it matters who leads
	isLive      bool  // members serve it now, so the old data on the new member's host is not the last copy
	isUnknown   bool
	mayShrink   bool
}

// LargestDatabase returns the bytes of the largest database file of the members; zero if none has answered.
func LargestDatabase(members []world.Member) (bytes int64) {
	for _, m := range members {
		bytes = max(bytes, m.Size)
	}
	return bytes
}

// findDatabase takes the size of the leader's file, since a snapshot includes the free pages.
func findDatabase(l engine.Look, c *world.Cluster) database {
	var sizes []int64
	for _, m := range c.Members {
		if !m.Learner && m.Size > 0 {
			sizes = append(sizes, m.Size)
		}
	}
	if len(sizes) == 0 {
		restored, _ := restoredSize.Get(l, "")
		return database{least: restored, most: restored, isUnknown: c.Replaced && restored == 0}
	}
	d := database{least: slices.Min(sizes), most: slices.Max(sizes), isLive: true, mayShrink: c.Compacted || c.Vague}
	if leader := c.Member(c.Leader); leader != nil {
		d.least = max(d.least, leader.Size)
	}
	return d
}

// A restored cluster has no member that a plan could ask. So the size is followed from the snapshot file. The size of
// just any upload is not recorded, because the file may hold a secret.
const (
	uploadedSize engine.Transient[int64] = "uploaded_size"
	restoredSize engine.Decision[int64]  = "restored_size"
)

// NoteUpload remembers the size of a file that is going to be sent to the host of l.
func NoteUpload(l engine.Look, file string, bytes int64) {
	uploadedSize.Set(l, l.Host.Name()+":"+file, bytes)
}

// NoteRestore remembers that the cluster gets its database from a snapshot on the host of l.
func NoteRestore(ctx context.Context, l engine.Look, snapshot string) {
	if l.Host == nil || snapshot == "" {
		return
	}
	if bytes, isUploaded := uploadedSize.Get(l, l.Host.Name()+":"+snapshot); isUploaded {
		restoredSize.Set(l, "", bytes)
		return
	}
	if info, err := l.Host.Stat(ctx, snapshot); err == nil && info.Mode.IsRegular() { // else Check warns
		restoredSize.Set(l, "", info.Size)
	}
}
