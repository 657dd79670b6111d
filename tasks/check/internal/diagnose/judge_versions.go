package diagnose

import (
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/flaws"
)

// judgeVersions has one finding for each version with known bugs, since one upgrade fixes them all.
func (j *judge) judgeVersions() {
	members := map[string][]string{} // by version
	minors := map[string]bool{}
	for _, m := range j.Cluster.Members {
		minor := releases.Minor(m.Version)
		if minor == "" {
			continue
		}
		members[m.Version] = append(members[m.Version], j.LabelOf(m))
		minors[minor] = true
	}
	running := slices.SortedFunc(maps.Keys(members), releases.Compare)
	if len(running) == 0 {
		return
	}
	if j.Cluster.Downgrade != "" { // other changes of the version are refused until it is over
		j.judgeDowngrade(running, members)
		return
	}
	target, remedies := j.chooseUpgrade(running)
	for _, v := range running {
		found := j.listFlaws(v)
		if urgent := lists.Filter(found, needsUpgrade); len(urgent) > 0 {
			j.addShared(flawLevels[urgent[0].Severity], urgent[0].Code, members[v], VersionFlawed{v, urgent, target}).offer(remedies...)
		} else if len(found) > 0 {
			j.addShared(Note, found[0].Code, members[v], VersionFlawed{Version: v, Flaws: found})
		}
	}
	if len(running) < 2 {
		return
	}
	level := Note // patch versions work together
	if len(minors) > 1 {
		level = Warning
	}
	j.add(level, "versions-differ", wholeCluster, VersionsDiffer{running, members, target}).offer(remedies...)
}

func needsUpgrade(f flaws.Flaw) bool { return !f.IsTolerated }

var flawLevels = map[flaws.Severity]Level{flaws.Low: Note, flaws.Medium: Warning, flaws.High: Critical}

// judgeDowngrade is for a downgrade that is enabled. running has the versions of the members, the oldest first.
func (j *judge) judgeDowngrade(running []string, members map[string][]string) {
	lowered := lists.Filter(running, func(v string) bool { return world.Release(v) == j.Cluster.Downgrade })
	switch {
	case len(lowered) == len(running): // etcd ends it within seconds
	case len(lowered) == 0:
		j.add(Warning, "downgrade-enabled", wholeCluster, DowngradeEnabled{}).offer(j.newRemedy(LosesNothing, "end-downgrade"))
	default:
		to := lowered[len(lowered)-1]
		j.add(Warning, "downgrade-enabled", wholeCluster, DowngradeEnabled{to, members[to]}).offer(j.upkeep("downgrade", "to="+to))
	}
}

// chooseUpgrade returns a version without known bugs: the newest one that runs, or else the nearest newer one.
func (j *judge) chooseUpgrade(running []string) (target string, remedies []Remedy) {
	latest := running[len(running)-1]
	for _, v := range append([]string{latest}, releases.Newest()...) {
		steps, err := releases.Path(running, v, nil)
		if err != nil || slices.ContainsFunc(j.listFlaws(v), needsUpgrade) {
			continue
		}
		if len(steps) == 0 || j.Manager().Name != "" {
			return v, nil
		}
		return v, []Remedy{j.upkeep("upgrade", "to="+v)}
	}
	return "", nil
}

// listFlaws returns the known bugs of a version that concern this cluster, the worst first.
func (j *judge) listFlaws(v string) []flaws.Flaw {
	return lists.Filter(flaws.Of(v), func(f flaws.Flaw) bool {
		switch f.Only {
		case flaws.SingleMember:
			return len(j.Cluster.Members) == 1
		case flaws.WithTLS:
			return slices.ContainsFunc(j.Cluster.Members[0].PeerURLs, isHTTPS) || slices.ContainsFunc(j.Endpoints, isHTTPS)
		case flaws.WithAuth:
			return j.Client.Auth.Username != ""
		}
		return true
	})
}
