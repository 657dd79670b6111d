package world

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/releases"
)

// SetProgram records that a task installs a version of etcd on a host, such as "3.6.16". Its
// member runs that version from its next start on.
func (w *World) SetProgram(host, version string) { w.Host(host).Program = version }

// startProgram records that m starts with the program that its host has.
func (w *World) startProgram(host string, m *Member) {
	if installed := w.Host(host).Program; installed != "" {
		m.Version = installed
	}
}

// MayInstall checks that a member of the cluster can run a version of etcd. A cluster goes from
// one minor release to the next, and back only with etcd's downgrade.
func (c *Cluster) MayInstall(version string) (v Verdict) {
	refuse := func(help, text string, args ...any) Verdict {
		return Verdict{Checks: []Check{{ID: "one-release-at-a-time", Text: fmt.Sprintf(text, args...), Help: help}}}
	}
	if isMalformed(version) {
		return refuse(malformedHelp, "%q is not a version of etcd, so its compatibility with the cluster cannot be checked", version)
	}
	for _, m := range c.Members {
		if isMalformed(m.Version) {
			return refuse(malformedHelp, "%s reports the etcd version %q, which cannot be compared with %s", m.Label(), m.Version, version)
		}
		if distance, ok := minorsBetween(m.Version, version); ok && distance > 1 {
			return refuse("upgrade all members to the intermediate minor version first; the upgrade playbook does that automatically",
				"%s runs etcd %s, which is incompatible with %s", m.Label(), m.Version, version)
		}
	}
	distance, ok := minorsBetween(c.OldestUsableRelease(), version)
	isTooOld := ok && distance < 0
	aboveTarget, hasTarget := minorsBetween(c.Downgrade, version)
	downgradeAllows := hasTarget && aboveTarget >= 0
	if isTooOld && !downgradeAllows {
		return refuse("to downgrade the whole cluster, use the downgrade playbook",
			"all members run etcd %s or later, and etcd %s cannot read their data", c.OldestUsableRelease(), version)
	}
	return v
}

// IsFarRelease reports whether a version of etcd is more than one minor release away from that of a member. Unlike
// MayInstall it needs no cluster version, which a survey only guesses while a member is down.
func (c *Cluster) IsFarRelease(version string) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool {
		distance, ok := minorsBetween(m.Version, version)
		return ok && (distance > 1 || distance < -1)
	})
}

// CheckReadable checks that a version of etcd can read the data of a cluster whose members have
// agreed on the version cluster, such as "3.6.0". The check holds if either is empty: a new cluster has no version,
// and a plan may not know the binary yet. It fails for any other text that is not a version.
func CheckReadable(version, cluster string) Check {
	if isMalformed(version) || isMalformed(cluster) {
		return Check{
			ID: "can-read-data", Help: malformedHelp,
			Text: fmt.Sprintf("the etcd version %q cannot be compared with the cluster version %q", version, cluster),
		}
	}
	distance, ok := minorsBetween(cluster, version)
	return Check{
		ID: "can-read-data", Holds: !ok || distance >= 0,
		Text: fmt.Sprintf("the cluster version is %s, and etcd %s cannot read data of a newer version", cluster, version),
		Help: "keep the new etcd binary. If it fails to start only on this host, replace the member (playbook replace-member). " +
			"To downgrade the whole cluster, use the downgrade playbook",
	}
}

const malformedHelp = "use an etcd binary for which `etcd --version` prints a version such as 3.6.16"

// isMalformed reports whether a version is given, but cannot be parsed.
func isMalformed(version string) bool { return version != "" && releases.Minor(version) == "" }

// minorsBetween returns how many minor releases the second version is above the first.
func minorsBetween(from, to string) (distance int, ok bool) {
	a, b := releases.Numbers(from), releases.Numbers(to)
	switch {
	case a == nil || b == nil:
		return 0, false
	case a[0] != b[0]:
		return 100 * (b[0] - a[0]), true
	}
	return b[1] - a[1], true
}
