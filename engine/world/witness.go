package world

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// A recovery keeps the cluster's ID, and removes all old members. Those that reach each other but no recovered member may
// form a quorum, which looks like the cluster. Only a record of the recovered cluster gives them away.

// Witness is what a run's note or a backup has recorded of a serving cluster. Notes store this type.
type Witness struct {
	ClusterID string    `json:"cluster_id"`
	MemberIDs []string  `json:"member_ids"`
	Index     uint64    `json:"index"` // the raft index that it had applied
	Time      time.Time `json:"time"`
	Name      string    `json:"name"` // for a sentence, such as: backup 20261224T021500Z-48c6
}

// AsWitness returns nil if the cluster is not seen to have a quorum.
func (c *Cluster) AsWitness() *Witness {
	w := &Witness{ClusterID: c.ID}
	for _, m := range c.Members {
		w.MemberIDs, w.Index = append(w.MemberIDs, m.ID), max(w.Index, m.Applied)
	}
	if !c.hasHealthyQuorum() || c.ID == "" || w.Index == 0 {
		return nil
	}
	return w
}

// Supersedes reports whether w shows a recovery that has removed all members of the other witness.
func (w Witness) Supersedes(other Witness) bool {
	isRaised := w.Index > max(other.Index, LargeStep)
	sharesMember := slices.ContainsFunc(w.MemberIDs, func(id string) bool { return slices.Contains(other.MemberIDs, id) })
	return w.ClusterID == other.ClusterID && isRaised && !sharesMember
}

// MayBeRemoved reports whether the cluster serves without one of its voters. Removed members always miss the survivor,
// unlike a cluster that was made again with the same token, and so has the same IDs.
func (c *Cluster) MayBeRemoved() bool {
	b := c.Budget()
	return c.AsWitness() != nil && b.Healthy < b.Voters
}

// FindRemoval returns the newest witness of the cluster's ID if it shows that the members which serve were removed; else nil.
func (c *Cluster) FindRemoval(all []Witness) *Witness {
	all = lists.Filter(all, func(w Witness) bool { return w.ClusterID == c.ID })
	if len(all) == 0 || !c.MayBeRemoved() {
		return nil
	}
	newest := slices.MaxFunc(all, func(a, b Witness) int { return a.Time.Compare(b.Time) })
	if !newest.Supersedes(*c.AsWitness()) {
		return nil
	}
	return &newest
}

// CheckNotRemoved returns FindRemoval as a refusal.
func (c *Cluster) CheckNotRemoved(all []Witness) error {
	proof := c.FindRemoval(all)
	if proof == nil {
		return nil
	}
	return Verdict{Checks: []Check{{
		ID:   "not-removed",
		Text: fmt.Sprintf("the members that answer were removed by a recovery, and serve old data: %s has seen the recovered cluster", proof.Name),
		Help: "stop etcd on their hosts with systemctl, and start the recovered members. If those are lost too, stop etcd all the same, and check again",
	}}}.Err()
}
