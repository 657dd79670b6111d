package runnote

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A recovery keeps the cluster's ID, and removes all old members. Those that reach each other but no recovered member
// may form a quorum, which looks like the cluster. The note of the recovery tells the two apart.

// DescribeMade returns Note.Made for a cluster; nil if it has no quorum.
func DescribeMade(c *world.Cluster) *lease.Made {
	if _, serves := history.SeenMembers(c); !serves {
		return nil
	}
	made := &lease.Made{ClusterID: c.ID}
	for _, m := range c.Members {
		made.MemberIDs, made.Index = append(made.MemberIDs, m.ID), max(made.Index, m.Applied)
	}
	return made
}

// CheckNotRemoved returns a refusal if the last recovery has removed the members that serve. notes are the newest first.
func CheckNotRemoved(notes []lease.Note, c *world.Cluster) error {
	live := DescribeMade(c)
	last := lists.Find(notes, func(n lease.Note) bool { return n.Made != nil && n.Made.ClusterID == c.ID })
	if live == nil || last == nil {
		return nil
	}
	sharesMember := slices.ContainsFunc(live.MemberIDs, func(id string) bool { return slices.Contains(last.Made.MemberIDs, id) })
	if sharesMember || live.Index >= last.Made.Index { // the members may all have been replaced since
		return nil
	}
	return world.Verdict{Checks: []world.Check{{
		ID: world.NotRemovedCheck, Help: world.RemovedHelp,
		Text: fmt.Sprintf("the members that answer were removed by the recovery in run %s, and serve old data", last.RunID),
	}}}.Err()
}
