package eval

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/world"
)

// surveyedMember is of the result members of etcd_health.
type surveyedMember struct {
	ID      string `cty:"id"`
	Name    string `cty:"name"`
	Learner bool   `cty:"learner"`
	Serves  bool   `cty:"serves"`
}

// removal is what a cluster tolerates without some of its members.
type removal struct {
	Voters    int      `cty:"voters"`
	Serving   int      `cty:"serving"`
	Silent    []string `cty:"silent"`
	Spare     int      `cty:"spare"`
	MayStop   bool     `cty:"may_stop"`
	StopFirst bool     `cty:"stop_first"`
}

func countWithout(members []surveyedMember, ids []string) (r removal) {
	voters := 0
	for _, m := range members {
		if m.Learner {
			continue
		}
		switch voters++; {
		case slices.Contains(ids, m.ID):
		case m.Serves:
			r.Serving++
		default:
			r.Silent = append(r.Silent, cmp.Or(m.Name, m.ID))
		}
	}
	r.Voters = r.Serving + len(r.Silent)
	r.Spare = r.Serving - world.Quorum(r.Voters)
	r.MayStop = r.Serving >= world.Quorum(voters)
	r.StopFirst = r.MayStop && world.Quorum(voters) == world.Quorum(r.Voters) // not so with four voters: they need three
	return r
}

// clusterHealth is of the results of etcd_health.
type clusterHealth struct {
	OK       bool     `cty:"ok"`
	Learners []string `cty:"learners"`
	Versions []string `cty:"versions"`
}

// listObstacles says why a new member cannot join while the old one is still there.
func listObstacles(h clusterHealth, oldName, newName string) (reasons []string) {
	if !h.OK {
		reasons = append(reasons, "not all members are healthy")
	}
	if len(h.Learners) > 0 {
		reasons = append(reasons, "the cluster has a learner")
	}
	if oldName == newName {
		reasons = append(reasons, "both members have the same name")
	}
	if slices.ContainsFunc(h.Versions, func(v string) bool { return world.Release(v) != world.Release(h.Versions[0]) }) {
		reasons = append(reasons, "the members run different minor versions")
	}
	return reasons
}

// listHosts returns the hosts that have members: those that are listed keep their order.
func listHosts(listed, present []string) (hosts []string) {
	for _, host := range slices.Concat(listed, present) {
		if host != "" && slices.Contains(present, host) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

var trailingRunIDs = lazyregexp.New(`(-\d{8}T\d{6}Z-[0-9a-f]{4})+$`)

func renewToken(token, run string) string {
	return trailingRunIDs.ReplaceAllString(token, "") + "-" + run
}
