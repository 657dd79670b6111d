package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/storedversion"
)

// findMembers compares the member list that counts until 3.5, which is in the store of API 2 and
// which members report, with the one in the database, which counts from 3.6 on. They can differ
// after a learner was promoted by 3.5.1 to 3.5.19, after etcdctl 3.4 has restored a snapshot, and
// after a new cluster was forced (etcd-io/etcd#19557, #20793, #20967).
func (f *findings) findMembers(own string, members []examine.Member, db storedversion.Database, voters map[string]bool, repaired bool) {
	current := map[string]bool{}
	var missing, nameless []string
	learners, reverted, stale := 0, []string(nil), 0
	for _, m := range members {
		current[m.ID] = true
		stored, listed := db.Members[m.ID]
		if listed && stored.Name == "" && m.Name != "" {
			nameless = append(nameless, describeMember(m))
		}
		switch {
		case db.Removed[m.ID] && m.ID != own:
			// No release of 3.5 repairs that.
			f.addProblem("etcd 3.6 on this host would shut down member %s, since the database lists its ID as removed, as after a restore with etcdctl 3.4. "+
				"Replace that member, which gives it a new ID: %s", describeMember(m), advice.Run("replace-member", "failed=HOST", "even_if_healthy=true"))
		case !listed:
			missing = append(missing, describeMember(m))
		case m.Learner:
			learners++
		case stored.IsLearner:
			reverted = append(reverted, describeMember(m))
			if !voters[m.ID] {
				stale++
			}
		}
	}
	gone := lists.Filter(slices.Sorted(maps.Keys(db.Members)), func(id string) bool { return !current[id] })
	f.addRepaired(repaired, gone, "would bring back members that were removed: %s")
	f.addRepaired(repaired, missing, "would not know members of the cluster: %s")
	f.addRepaired(repaired, nameless, "would report that members have not started: %s")
	if len(reverted) == 0 {
		return
	}
	// 3.6 takes voters from the newest raft snapshot before it counts the learners, of which it
	// allows one. A start with a later 3.5 repairs the database only for members that start
	// after this one.
	if stale+learners > 1 {
		f.ClearLog = true
		f.addNote("etcd 3.6 would not start here, with too many learners, since the database still has promoted members as learners: %s. "+
			"A new raft snapshot fixes this", strings.Join(reverted, ", "))
		return
	}
	f.addNote("the database still has promoted members as learners, which etcd 3.6 corrects: %s", strings.Join(reverted, ", "))
}

// listsAll reports whether the database lists all members of the cluster.
func listsAll(d storedversion.Database, members []examine.Member) bool {
	return !slices.ContainsFunc(members, func(m examine.Member) bool {
		_, listed := d.Members[m.ID]
		return !listed
	})
}

// addRepaired adds something that 3.6 would do wrong with some members. 3.5.26 and later repair
// it at the next start of those members, and of this one.
func (f *findings) addRepaired(repaired bool, members []string, wrong string) {
	switch text := fmt.Sprintf("etcd 3.6 "+wrong, strings.Join(members, ", ")); {
	case len(members) == 0:
	case repaired:
		f.addNote("%s. The step to a later 3.5 repairs its database first", text)
	default:
		f.addProblem("%s. Restart etcd on each host, which repairs its database: %s", text, advice.Run("rolling-restart"))
	}
}

func describeMember(m examine.Member) string {
	if m.Name == "" {
		return m.ID
	}
	return fmt.Sprintf("%s (%s)", m.Name, m.ID)
}
