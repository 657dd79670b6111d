package memberdata

import "github.com/etcdplay/etcdplay/engine/world"

// Usage is what a member's data shows of its use since it was created.
type Usage struct {
	HasWAL bool `json:"has_wal"`
	// Unknown is why the WAL may have had more writes than were counted; "" if it was read from its first entry on.
	Unknown string `json:"unknown,omitempty"`
	// Writes counts the requests by which clients change keys, leases, users or roles, committed or not.
	Writes int64 `json:"writes"`
	// Revocations counts the leases that have ended. etcd revokes an expired lease by itself, which may raise the revision.
	Revocations int64 `json:"revocations"`
	HadLeader   bool  `json:"had_leader"`
	Revision    int64 `json:"revision"` // of the database; 0 if that cannot be read
	// ClientURLs are those that any member has published. A member does that after each start, before it serves.
	ClientURLs []string `json:"client_urls,omitempty"`

	End world.WALEnd `json:"end"` // of the entries that were counted, without their cluster
}
