package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
)

// judgeVersions has one finding for each release with known faults, since one update
// mends them all.
func (j *judge) judgeVersions() {
	by := map[string][]string{} // members by release
	minors := map[string]bool{}
	for _, m := range j.Cluster.Members {
		v, err := version.NewVersion(m.Version)
		if err != nil {
			continue
		}
		by[m.Version] = append(by[m.Version], j.Cluster.UniqueLabel(m))
		minors[fmt.Sprint(v.Segments()[:2])] = true
	}
	running := slices.SortedFunc(maps.Keys(by), func(a, b string) int {
		return version.Must(version.NewVersion(a)).Compare(version.Must(version.NewVersion(b)))
	})
	if len(running) == 0 {
		return
	}
	if j.Cluster.Downgrade != "" { // other changes of the release are refused until it is over
		j.judgeDowngrade(running, by)
		return
	}
	cure, remedies := j.update(running)
	for _, release := range running {
		j.judgeRelease(release, by[release], cure, remedies)
	}
	if len(running) < 2 {
		return
	}
	which := lists.Map(running, func(release string) string { return release + " on " + prose.List(by[release]) })
	level := Note // patch releases work together
	if len(minors) > 1 {
		level = Warning
	}
	j.add(level, "versions-differ", wholeCluster, "The members run different versions of etcd: "+strings.Join(which, "; ")+".",
		"Unless an upgrade is in progress, bring all members to the same version. "+cure).offer(remedies...)
}

// judgeDowngrade is for a downgrade that is enabled. running has the releases of the members, the oldest
// first, and by their members.
func (j *judge) judgeDowngrade(running []string, by map[string][]string) {
	lowered := lists.Filter(running, func(release string) bool { return world.Release(release) == j.Cluster.Downgrade })
	cause := fmt.Sprintf("A downgrade to %s is enabled. Until it is over, no member can be added, replaced or upgraded.", strings.TrimSuffix(j.Cluster.Downgrade, ".0"))
	switch {
	case len(lowered) == len(running): // etcd ends it within seconds
	case len(lowered) == 0:
		j.add(Warning, "downgrade-enabled", wholeCluster, cause+" No member runs that version yet.", "Cancel the downgrade, unless somebody is still working on it.").
			offer(j.newRemedy(costsNothing, "end-downgrade"))
	default:
		to := lowered[len(lowered)-1]
		j.add(Warning, "downgrade-enabled", wholeCluster, fmt.Sprintf("%s etcd %s already runs on %s.", cause, to, prose.List(by[to])), "Finish the downgrade."+j.pause()).
			offer(j.upkeep("downgrade", "to="+to))
	}
}

// judgeRelease is for the known faults of one release.
func (j *judge) judgeRelease(release string, members []string, cure string, remedies []Remedy) {
	found := j.flawsOf(release)
	if len(found) == 0 {
		return
	}
	worst := found[0]
	var faults []string // the first of each kind
	kinds := map[string]bool{}
	for _, f := range found {
		if !kinds[f.code] {
			faults, kinds[f.code] = append(faults, f.what), true
		}
	}
	cause := fmt.Sprintf("etcd %s, which runs on %s, %s.", release, j.names(members), strings.Join(faults, ". It "))
	if more := len(found) - len(faults); more > 0 {
		cause += " It has " + prose.Count(more, "more known problem") + "."
	}
	j.add(worst.level, worst.code, j.names(members), cause, cure).offer(remedies...)
}

// flawsOf returns the known faults of a release that concern this cluster, the worst first.
func (j *judge) flawsOf(release string) []flaw {
	v, err := version.NewVersion(release)
	if err != nil {
		return nil
	}
	found := lists.Filter(slices.Concat(upgradeFlaws(), flaws), func(f flaw) bool { return f.affects(v) && j.meets(f.only) })
	slices.SortStableFunc(found, func(a, b flaw) int { return cmp.Compare(b.level, a.level) })
	return found
}

// update returns a sentence and the remedy that brings all members to one release without
// known faults: the newest one that runs, or else the nearest newer one. running has the
// releases of the members, the oldest first.
func (j *judge) update(running []string) (cure string, remedies []Remedy) {
	latest := running[len(running)-1]
	for _, release := range append([]string{latest}, releases.Newest()...) {
		path, err := releases.Path(running, release, nil)
		if err != nil || len(j.flawsOf(release)) > 0 {
			continue
		}
		if name := j.manager().Name; name != "" {
			return "Upgrade " + strings.Replace(name, "kubeadm", "Kubernetes, with kubeadm upgrade,", 1) + " to a version that includes etcd " + release + " or later.", nil
		}
		if len(path) > 0 {
			remedies = append(remedies, j.upkeep("upgrade", "to="+release))
		}
		return "Upgrade to " + release + ", one member at a time." + j.pause(), remedies
	}
	return "Upgrade to the newest patch version first, then by one minor version at a time.", nil
}

// meets reports whether the cluster meets the condition. Who needs a certificate to log in
// may use authentication.
func (j *judge) meets(c condition) bool {
	switch c {
	case single:
		return len(j.Cluster.Members) == 1
	case tls:
		return slices.ContainsFunc(j.Cluster.Members[0].PeerURLs, isHTTPS) || slices.ContainsFunc(j.Endpoints, isHTTPS)
	case login:
		return j.Client.Auth.Username != ""
	}
	return true
}

func isHTTPS(url string) bool { return strings.HasPrefix(url, "https:") }
