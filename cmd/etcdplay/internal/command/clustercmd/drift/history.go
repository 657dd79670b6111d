package drift

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// explainMembers returns Difference.History for the hosts that join or leave: the last run of a colleague that has
// worked on one of them, and before which that host was as the inventory says.
func (f Facts) explainMembers(hosts []string) string {
	for _, n := range f.listColleagues() {
		changed := lists.Filter(hosts, func(host string) bool {
			return slices.Contains(n.Members, host) && slices.Contains(n.Voters, host) == slices.Contains(f.Wanted.Members, host)
		})
		added, removed := lists.Without(changed, n.Voters...), lists.Filter(changed, func(host string) bool { return slices.Contains(n.Voters, host) })
		switch {
		case len(n.Voters) == 0 || len(changed) == 0:
		case len(removed) == 0:
			return describeRun(n, "has added "+prose.List(added))
		case len(added) == 0:
			return describeRun(n, "has removed "+prose.List(removed))
		default:
			return describeRun(n, "has added "+prose.List(added)+", and removed "+prose.List(removed))
		}
	}
	return ""
}

// explainJob returns Difference.History if a colleague has made the last run of this kind. A note does not have the values of a run.
func (f Facts) explainJob(job jobs.Job, deed string) string {
	last := lists.Find(f.Notes, func(n runs.Note) bool {
		return n.End == string(runs.RunOK) && jobs.Find(n.Playbook, nil, nil) == job
	})
	if last == nil || f.IsOwn(last.RunID) {
		return ""
	}
	return describeRun(*last, deed)
}

func (f Facts) listColleagues() []runs.Note {
	return lists.Filter(f.Notes, func(n runs.Note) bool { return !f.IsOwn(n.RunID) })
}

func describeRun(n runs.Note, deed string) string {
	return fmt.Sprintf("Run %s (%s), by %s on %s at %s, %s. If your inventory is older than that run, update it first, from your version control or with %s.",
		n.RunID, n.Playbook, n.User, n.Machine, n.Started.UTC().Format("2006-01-02 15:04 UTC"), deed, advice.Inline("init", "--update"))
}
