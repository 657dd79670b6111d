package memberdata

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// ListMemberIDs returns the IDs of all current and former members that the data names.
func (o *Observation) ListMemberIDs() []string {
	ids := slices.Concat(o.Members, o.Gone)
	if o.Member == "" {
		return ids
	}
	return lists.AppendNew(ids, o.Member)
}

// End returns the last entry that was read in the WAL.
func (o *Observation) End() world.WALEnd {
	return world.WALEnd{ClusterID: o.Cluster, Term: o.Term, Index: o.Index}
}

// AsCopy returns what the choice of a source and the count of a loss need. A database that is in use is reliable only
// while its cluster has no quorum. o must still have its Outline.
func (o *Observation) AsCopy(host string) sources.Copy {
	c := sources.Copy{
		Host: host, KeysHash: o.KeysHash, IsUsable: o.IsUsable(), IsLocked: o.Locked, IsIntact: o.Exists && o.Problem == "" && !o.LogLacksWrites,
		Pending: o.Ahead, Missed: o.Missed, LastWrite: o.LastWrite, LastAuthChange: o.LastAuthChange, LastV2Write: o.LastV2Write,
		MemberID: o.Member, MemberIDs: o.ListMemberIDs(), Gone: o.Gone, IsRemoved: o.Removed, RestoredFrom: o.RestoredFrom, Skips: o.Skips,
	}
	c.End, c.Commit, c.Voters = o.End(), o.Commit, o.listVoters()
	c.IsWALCut = o.Index > 0 && (!o.LogReadable || o.IsLogCut())
	switch open := o.Outline; {
	case o.Whole:
		c.Revision, c.Applied = o.Revision, o.Applied
	case o.Locked && open != nil:
		c.Revision, c.Applied, c.KeysHash, c.IsUsable = open.Revision, open.Applied, cmp.Or(c.KeysHash, open.KeysHash), true
		c.Pending = *cmp.Or(open.Ahead, &c.Pending)
		c.MemberIDs = lists.AppendNew(c.MemberIDs, lists.Map(open.Members, func(m OutlineMember) string { return m.ID })...)
	}
	return c
}

// listVoters returns none if they are not known for certain.
func (o *Observation) listVoters() []string {
	if o.Outline == nil || o.HasOpenChange {
		return nil
	}
	voters := lists.Filter(o.Outline.Members, func(m OutlineMember) bool { return !m.Learner })
	return lists.Map(voters, func(m OutlineMember) string { return m.ID })
}
