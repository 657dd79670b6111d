package world

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Data says which member and cluster the data directory of a host belongs to.
type Data struct {
	Known   bool   `json:"known"`             // false: the directory was not read, or could not be
	Present bool   `json:"present"`           // it holds the log of a member
	Member  string `json:"member,omitempty"`  // its ID, lower-case hex without leading zeros; "" if the log does not contain it
	Cluster string `json:"cluster,omitempty"` // its cluster's ID, likewise
}

// IsOtherCluster reports whether both cluster IDs are known, and differ.
func IsOtherCluster(a, b string) bool { return a != "" && b != "" && a != b }

// MayStart is the verdict on starting etcd on a host whose data directory holds
// data. It is Q20: the data belongs to the member that the cluster expects there.
// With the data of a removed member or of another cluster, etcd exits or contacts
// the wrong peers for ever. A member that has lost its log while it is still in the
// member list fails or, with initial-cluster-state=new, starts a separate, empty
// cluster. Where the cluster is not known (there is none yet, or none any more),
// there is no check.
func (c *Cluster) MayStart(host, unit string, data Data) Verdict {
	if !c.Known || !data.Known || c.isOtherUnit(host, unit) {
		return Verdict{}
	}
	m := c.OnHost(host)
	q := Check{ID: "Q20", Holds: true, Text: fmt.Sprintf("the data on %s belongs to the member that is expected there", host)}
	const aside = "move the data directory aside: a joining member starts with an empty one"
	switch {
	case !data.Present && m != nil && m.Name != "" && len(m.ClientURLs) > 0:
		q.Holds = false
		q.Text = fmt.Sprintf("member %s has run on %s before, but the data directory there is empty: etcd would start without entries that it has acknowledged to the other members", m.Label(), host)
		q.Help = "replace the member (" + advice.Run("replace-member", "failed="+host) + "), or restore its own data directory"
	case !data.Present:
		q.Text = "the data directory on " + host + " is empty"
	case IsOtherCluster(data.Cluster, c.ID):
		q.Holds = false
		q.Text = fmt.Sprintf("the data on %s belongs to cluster %s, but the running cluster is %s", host, data.Cluster, c.ID)
		q.Help = aside
	case data.Member != "" && c.Member(data.Member) == nil && !c.hasPlannedMember():
		q.Holds = false
		q.Text = fmt.Sprintf("the data on %s belongs to member %s, which is not in the member list (any more)", host, data.Member)
		q.Help = aside
	}
	return Verdict{Checks: []Check{q}}
}

// hasPlannedMember reports whether the model has a member whose ID becomes known
// only during the run.
func (c *Cluster) hasPlannedMember() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.ID == "" })
}

// isOtherUnit reports whether the unit is known not to be the one that runs etcd on the host.
func (c *Cluster) isOtherUnit(host, unit string) bool {
	return c.Unit != "" && unit != c.UnitOn(host)
}
