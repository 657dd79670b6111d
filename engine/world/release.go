package world

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/releases"
)

// Release is the minor release of a version such as "3.6.16", as a cluster version: "3.6.0".
// It is "" if the version cannot be parsed.
func Release(version string) string {
	minor := releases.Minor(version)
	if minor == "" {
		return ""
	}
	return minor + ".0"
}

// LowestRelease is the lowest minor release of the members whose version is known, as a
// cluster version. With members of several releases, etcd does only what this one knows. It is
// "" if no version is known.
func (c *Cluster) LowestRelease() string {
	lowest := ""
	for _, m := range c.Members {
		if lowest == "" || releases.IsBefore(m.Version, lowest) {
			lowest = Release(m.Version)
		}
	}
	return lowest
}

// OldestUsableRelease is the oldest one that works in the cluster. etcd raises the cluster version only once all members
// answer, so one that is down may have an older release than the rest.
func (c *Cluster) OldestUsableRelease() string {
	isDown := func(m Member) bool { return m.Version == "" }
	if distance, ok := minorsBetween(c.Version, c.LowestRelease()); ok && distance > 0 && slices.ContainsFunc(c.Members, isDown) {
		return c.Version
	}
	return c.LowestRelease()
}

// SettledVersion is the cluster version that etcd comes to by itself with the present
// members: their lowest release, or the target of a downgrade under way.
func (c *Cluster) SettledVersion() string {
	if lowest := c.LowestRelease(); c.pendingDowngrade() == "" || lowest == "" {
		return lowest
	}
	return c.Downgrade
}

// SettledStorage is the storage version that m comes to by itself: the cluster version, and ""
// before etcd 3.6, which has none.
func (c *Cluster) SettledStorage(m Member) string {
	if !releases.IsAtLeast(m.Version, "3.6") {
		return ""
	}
	return c.SettledVersion()
}
