package world

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
)

// A downgrade begins with a request that names the minor release to which the cluster has to
// go back. etcd then lowers the version of the cluster and of each member's data, so that
// members of both releases can run. It ends by itself once all members run that release.

// pendingDowngrade is the target of the downgrade that is under way; "" if there is none. Once all
// members run the target, etcd ends the downgrade within some seconds.
func (c *Cluster) pendingDowngrade() string {
	if slices.ContainsFunc(c.Members, func(m Member) bool { return Release(m.Version) != c.Downgrade }) {
		return c.Downgrade
	}
	return ""
}

// WhyNotPrepared says which member is not prepared for the release to; "" if all are.
func (c *Cluster) WhyNotPrepared(to string) string {
	if c.Downgrade != to && c.LowestRelease() != to {
		return "the cluster is not being downgraded to " + minor(to)
	}
	for _, m := range c.Members {
		switch {
		case m.Version == "":
			return c.UniqueLabel(m) + " does not answer"
		case Release(m.Version) != to && m.StorageVersion != to:
			return fmt.Sprintf("the data of %s still has version %s", c.UniqueLabel(m), minor(m.StorageVersion))
		}
	}
	return ""
}

// WhyNotSettled says what is left of a downgrade that was cancelled; "" if nothing is.
func (c *Cluster) WhyNotSettled() string {
	if target := c.pendingDowngrade(); target != "" {
		return "a downgrade to " + minor(target) + " is in progress"
	}
	if slices.ContainsFunc(c.Members, func(m Member) bool { return m.Version == "" }) {
		return "" // etcd raises its version only once all members answer, and does so by itself
	}
	for _, m := range c.Members {
		if m.StorageVersion != c.SettledStorage(m) {
			return fmt.Sprintf("the data of %s still has version %s", c.UniqueLabel(m), minor(m.StorageVersion))
		}
	}
	return ""
}

// SetDowngrade records in the model that a downgrade to a cluster version begins, or that it is
// cancelled, and what etcd does then by itself.
func (c *Cluster) SetDowngrade(to string) {
	c.Downgrade = to
	if to == c.LowestRelease() {
		c.Downgrade = "" // it is over
	}
	c.Version = c.SettledVersion()
	for i := range c.Members {
		c.Members[i].StorageVersion = c.SettledStorage(c.Members[i])
	}
}

// MayDowngrade is the verdict on preparing the members for the release to, "3.6.0", as etcd
// would give it: Q0, Q1 and can-downgrade. An empty to cancels a downgrade.
func (c *Cluster) MayDowngrade(to string) Verdict {
	v := c.checkIdentityAndQuorum()
	if !v.OK() || to == "" {
		return v
	}
	v.Checks = append(v.Checks, c.checkDowngrade(to))
	return v
}

// noDowngrade is what helps where etcd itself has no downgrade.
var noDowngrade = "restore the snapshot that was taken before the upgrade, with " + advice.Run("restore-v3", "snapshot=FILE") + "; writes since then are lost"

func (c *Cluster) checkDowngrade(to string) Check {
	q := Check{ID: "can-downgrade"}
	from := c.LowestRelease()
	var n [2]int
	copy(n[:], releases.Numbers(from))
	below := fmt.Sprintf("%d.%d.0", n[0], n[1]-1)
	silent := slices.IndexFunc(c.Members, func(m Member) bool { return m.Version == "" })
	switch {
	case c.pendingDowngrade() != "" && c.Downgrade != to:
		q.Text = fmt.Sprintf("a downgrade to %s is in progress, and etcd allows only one downgrade at a time", minor(c.Downgrade))
		q.Help = "finish that downgrade, or cancel it first: " + c.Etcdctl("downgrade cancel")
	case silent >= 0:
		m := c.Members[silent]
		q.Text = fmt.Sprintf("etcd downgrades only while all members answer, and %s does not answer", c.UniqueLabel(m))
		q.Help = "start, replace or remove that member first"
	case c.Downgrade == to:
		q.Holds, q.Text = true, fmt.Sprintf("the downgrade to %s is in progress", minor(to))
	case from == to:
		q.Holds, q.Text = true, fmt.Sprintf("a member runs %s already, so the others can too", minor(to))
	case !releases.IsBefore(to, releases.Minor(from)):
		q.Text = fmt.Sprintf("%s is newer than %s, which the cluster runs", minor(to), minor(from))
		q.Help = "this is an upgrade: " + advice.Run("upgrade", "to="+minor(to))
	case releases.IsBefore(from, "3.6") && to == "3.4.0":
		q.Text = "etcd 3.5 accepts a downgrade request but never acts on it, and from then on none of its members could be restarted"
		q.Help = "no downgrade request is needed: unless authentication is on, switch the members, one at a time, to etcd 3.4.32 or later with the setting next-cluster-version-compatible=true; " +
			"or " + noDowngrade
	case releases.IsBefore(from, "3.6"):
		q.Text = fmt.Sprintf("etcd %s does not support downgrades", minor(from))
		q.Help = noDowngrade
	case c.mixedReleases() != "":
		q.Text = "the members run different etcd versions: " + c.mixedReleases()
		q.Help = fmt.Sprintf("switch all members to %s first, which needs no downgrade", minor(from))
	case to != below:
		q.Text = fmt.Sprintf("etcd downgrades by one minor version at a time, so from %s only to %s", minor(from), minor(below))
		q.Help = fmt.Sprintf("downgrade to %s first, and continue once all members run that version", minor(below))
	default:
		q.Holds, q.Text = true, fmt.Sprintf("all members run %s, which can be downgraded to %s", minor(from), minor(to))
	}
	return q
}

// mixedReleases lists the members with their releases, if they run several minor releases.
func (c *Cluster) mixedReleases() string {
	if !slices.ContainsFunc(c.Members, func(m Member) bool { return Release(m.Version) != Release(c.Members[0].Version) }) {
		return ""
	}
	return strings.Join(lists.Map(c.Members, func(m Member) string { return c.UniqueLabel(m) + " " + m.Version }), ", ")
}

// minor is a cluster version as people say it: "3.6" for "3.6.0".
func minor(version string) string { return strings.TrimSuffix(version, ".0") }
