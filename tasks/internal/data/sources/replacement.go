package sources

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Copy is what a host has left of a cluster. It is a result of etcd_data_dir, so that a playbook can pass it on.
type Copy struct {
	Host     string `play:"host"`
	IsIntact bool   `play:"intact"` // no file is damaged, and the WAL continues the database

	// Of the database. Revision is zero unless it is intact, or in use.
	Revision int64  `play:"revision"`
	Applied  uint64 `play:"applied"`
	KeysHash string `play:"keys_hash"`
	IsUsable bool   `play:"usable"` // a new cluster can be made of it, if need be after its etcd is stopped
	IsLocked bool   `play:"locked"`

	// Of the WAL. End is zero if that cannot be read.
	End            world.WALEnd `play:"end"`
	Commit         uint64       `play:"commit"`
	IsWALCut       bool         `play:"wal_cut"`    // it ends before the database, and so is of no use
	Pending        int64        `play:"pending"`    // how many of its writes the database lacks, at most; -1 if that is not known
	Missed         int64        `play:"missed"`     // those of them that the database counts as applied
	LastWrite      uint64       `play:"last_write"` // the last index that may have raised the revision
	LastAuthChange uint64       `play:"last_auth_change"`
	LastV2Write    uint64       `play:"last_v2_write"`

	// Whose history this is.
	MemberID     string       `play:"member_id"`
	MemberIDs    []string     `play:"member_ids"` // of all current and former members
	Voters       []string     `play:"voters"`     // the IDs of the current ones; none if the WAL may end with a change of them
	Gone         []string     `play:"gone"`       // the IDs of the removed ones
	IsRemoved    bool         `play:"removed"`
	RestoredFrom string       `play:"restored_from"` // the checksum of a snapshot
	Skips        []world.Skip `play:"skips"`
}

// HasWAL reports whether the WAL could be read to an end that may be the right one.
func (c Copy) HasWAL() bool { return c.End.Index > 0 && !c.IsWALCut }

// Progress is how far a database has come.
type Progress struct {
	Revision int64  `play:"revision"`
	Applied  uint64 `play:"applied"`
}

// Replacement is a cluster that is about to be replaced, and all that is known of its data.
type Replacement struct {
	ClusterID string
	Members   []string // the hosts of the inventory's members, also the lost ones
	Serves    bool     // it has a quorum
	Answering Progress // of the most recent member that answers
	Copies    []Copy   // of this cluster only
	Others    []Copy   // the data of other clusters on its hosts
	Stored    List
	// UnreadStores names the backup destinations that are not in Stored, because they could not be read.
	UnreadStores []string

	// Without a quorum, the WALs that were read for a comparison, and why others were not; by host.
	WALs       map[string]*WAL
	UnreadWALs map[string]string
}

// Kept is the data that a new cluster is made of. A Salvage is any replay of a member's WAL, and has its host as Name.
type Kept struct {
	Source
	MemberIDs []string // that the snapshot names; none if it was not read
	Checksum  string   // at the end of the snapshot
	Taken     string   // for a sentence
	// Caveat is the sentences on what a salvage of damaged data cannot prove.
	Caveat string
	// IsContinued says that the cluster continues with this member's data, and is not made of a snapshot of it.
	IsContinued bool
}

// listReplayed returns the copies as they are known once the WAL of the kept host is replayed. That shows which entries
// make a revision, and replaces what a damaged database says.
func (r Replacement) listReplayed(k Kept) []Copy {
	copies := slices.Clone(r.Copies)
	i := slices.IndexFunc(copies, func(c Copy) bool { return c.Host == k.Name })
	if k.Kind != Salvage || k.Files.Applied == 0 || i < 0 {
		return copies
	}
	c := &copies[i]
	c.Revision, c.Applied = k.Files.Revision, k.Files.Applied
	if k.Caveat != "" { // only a salvage finds the writes that a database has skipped
		c.Missed = 0
	}
	c.Pending = int64(max(c.LastWrite, c.Applied)-c.Applied) + c.Missed
	c.End.Index, c.IsWALCut = max(c.End.Index, c.Applied), false
	if k.MemberID != "" {
		c.MemberIDs = lists.AppendNew(slices.Clone(c.MemberIDs), k.MemberID)
	}
	return copies
}

// describeMember returns a copy as a source. Its revision is zero unless its database is usable.
func (r Replacement) describeMember(c Copy) Source {
	s := OfDatabase(world.Remains{Host: c.Host, Applied: c.Applied, KeysHash: c.KeysHash}, r.WALs[c.Host])
	s.ClusterID, s.MemberID = r.ClusterID, c.MemberID
	if c.IsUsable {
		s.Revision = c.Revision
	}
	return s
}

// listStored returns the ends of the backups and recordings that have this cluster's ID.
func (r Replacement) listStored() []Source {
	return lists.Filter(r.Stored.ListCandidates(r.ClusterID), func(s Source) bool { return s.isStored() && s.ClusterID == r.ClusterID })
}

// isOtherHistory reports whether the kept data is from another cluster than the copies, or from before their restore.
// A restore gives the members new IDs. After one of another snapshot, the same revision can be another write.
func (r Replacement) isOtherHistory(k Kept) bool {
	if len(k.MemberIDs) == 0 {
		return !k.MayBeOf(r.ClusterID)
	}
	continuesKept := func(c Copy) bool {
		sharesMember := slices.ContainsFunc(c.MemberIDs, func(id string) bool { return slices.Contains(k.MemberIDs, id) })
		return sharesMember || (c.RestoredFrom != "" && c.RestoredFrom == k.Checksum)
	}
	return !slices.ContainsFunc(r.listReplayed(k), continuesKept)
}

// Continues reports whether each revision of the copies beyond the kept data is a write that has followed it.
func (r Replacement) Continues(k Kept) bool {
	return !r.isOtherHistory(k) && findSaved(r.Copies, k.Revision) == k.Revision
}
