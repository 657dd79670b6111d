package eval

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
)

// These functions give playbooks the arithmetic with which check and repair choose a recovery.

// position is how far a database has come.
type position struct {
	Revision int64  `cty:"revision"`
	Applied  uint64 `cty:"applied"`
}

// database is the results of etcd_data_dir that say how far the writes on a host have come.
type database struct {
	position
	Whole     bool   `cty:"whole"`
	Ahead     int64  `cty:"ahead"`
	LastWrite uint64 `cty:"last_write"`
}

type reach struct {
	Revision int64   `cty:"revision"`
	Applied  uint64  `cty:"applied"`
	Beyond   []int64 `cty:"beyond"`
	Highest  int64   `cty:"highest"`
}

func findReach(data []database, running position) reach {
	var all []world.Remains
	for _, d := range data {
		all = append(all, world.Remains{Readable: d.Whole, Revision: d.Revision, Applied: d.Applied, Pending: d.Ahead, LastWrite: d.LastWrite})
	}
	found := world.FindReach(append(all, world.Remains{Readable: true, Revision: running.Revision, Applied: running.Applied}))
	return reach{found.Revision, found.Applied, found.Beyond[:len(all)], found.Highest}
}

type logEnd struct {
	Term  uint64 `cty:"term"`
	Index uint64 `cty:"index"`
}

type hostLog struct {
	logEnd
	Exists bool `cty:"exists"`
}

func findLongerLogs(logs map[string]hostLog, than logEnd) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(logs)), func(host string) bool {
		log := world.Remains{Term: logs[host].Term, Index: logs[host].Index}
		return !logs[host].Exists || !log.HasLongerLog(world.Remains{Term: than.Term, Index: than.Index})
	})
}

// oldData is the results of etcd_data_dir that say whose writes these are.
type oldData struct {
	database
	ClusterID    string   `cty:"cluster_id"`
	MemberIDs    []string `cty:"member_ids"`
	LogReadable  bool     `cty:"log_readable"`
	RestoredFrom string   `cty:"restored_from"`

	Skips []world.Skip `cty:"skips" optional:"true"`
}

// oldCluster is of the results of etcd_remains.
type oldCluster struct {
	position
	Quorum bool     `cty:"quorum"`
	Other  []string `cty:"other"` // hosts with data of another cluster, which is no loss of this one
}

type snapshot struct {
	Revision  int64    `cty:"revision"`
	MemberIDs []string `cty:"member_ids"`
	Checksum  string   `cty:"checksum"`
	Taken     string   `cty:"taken"`
}

// loss is what a restore gives up. The count of revisions is never too small, or Doubt says why it may be.
type loss struct {
	ClusterID    string   `cty:"cluster_id"`
	Highest      int64    `cty:"highest"`
	NoLog        []string `cty:"no_log"`
	OtherHistory bool     `cty:"other_history"`
	Counted      bool     `cty:"counted"`
	Saved        int64    `cty:"saved"`
	Revisions    int64    `cty:"revisions"`
	Doubt        string   `cty:"doubt"`
	Message      string   `cty:"message"`
	Answer       string   `cty:"answer"`
}

// orMore begins each loss.Doubt.
const orMore = ", or more: "

func countLoss(data map[string]oldData, old oldCluster, members []string, s snapshot) loss {
	maps.DeleteFunc(data, func(host string, _ oldData) bool { return slices.Contains(old.Other, host) })
	l := loss{Saved: s.Revision, OtherHistory: len(s.MemberIDs) > 0}
	var databases []database
	var ids []string
	for _, host := range slices.Sorted(maps.Keys(data)) {
		d := data[host]
		if databases = append(databases, d.database); d.ClusterID != "" && !slices.Contains(ids, d.ClusterID) {
			ids = append(ids, d.ClusterID)
		}
		l.Saved = max(l.Saved, s.Revision+world.CountSkipped(d.Skips, s.Revision))
		// A restore gives the members new IDs. After one of another snapshot, the same revision can be another write.
		if d.RestoredFrom != "" && d.RestoredFrom == s.Checksum || slices.ContainsFunc(d.MemberIDs, func(id string) bool { return slices.Contains(s.MemberIDs, id) }) {
			l.OtherHistory = false
		}
	}
	if len(ids) == 1 {
		l.ClusterID = ids[0]
	}
	l.Highest = findReach(databases, old.position).Highest
	l.Revisions = max(l.Highest-l.Saved, 0)
	l.NoLog = slices.DeleteFunc(slices.Clone(members), func(host string) bool { return data[host].LogReadable })
	separate := listSeparate(data)
	l.Counted = l.Highest > 0 && !l.OtherHistory && len(l.NoLog) < len(members) && separate == nil
	switch {
	case separate != nil:
		l.Doubt = orMore + strings.Join(separate, ", ") + " have each run as a cluster of one, and the snapshot has the keys of at most one of them"
	case l.OtherHistory:
		l.Doubt = orMore + "the snapshot is from another cluster, or from before a restore"
	case len(l.NoLog) >= world.Quorum(len(members)): // these can have committed writes on their own
		l.Doubt = orMore + "there is no readable WAL on " + strings.Join(l.NoLog, ", ")
	}
	l.Message, l.Answer = l.describe(old, s)
	l.Message += " Changes of users, roles and passwords since the snapshot are lost too; revisions do not count them."
	return l
}

// listSeparate returns the hosts that were each written to as a cluster of one, if there are several. Packages give such
// clusters the same IDs, but their revisions count different writes.
func listSeparate(data map[string]oldData) []string {
	hosts := slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(host string) bool {
		d := data[host]
		return len(d.MemberIDs) != 1 || d.Revision+d.Ahead <= 1
	})
	if len(hosts) < 2 {
		return nil
	}
	return hosts
}

// describe returns what the operator is told, and has to type.
func (l loss) describe(old oldCluster, s snapshot) (message, answer string) {
	source := "the snapshot"
	if s.Taken != "" {
		source += " (" + s.Taken + ")"
	}
	later := fmt.Sprintf("Everything written after revision %d of %s will be lost", s.Revision, source)
	switch {
	case old.Quorum:
		return "The cluster is serving. " + later + ".", "replace the living cluster"
	case l.Highest == 0:
		return later + "; how much that is cannot be determined.", "lose what nobody can count"
	}
	message = fmt.Sprintf("The highest revision found is %d, but %s ends at %d: %d revisions will be lost%s.", l.Highest, source, s.Revision, l.Revisions, l.Doubt)
	if l.Revisions == 0 && l.Doubt != "" {
		message = later + ". No later revision was found, but the loss is not known: " + strings.TrimPrefix(l.Doubt, orMore) + "."
	}
	if l.Saved != s.Revision {
		message += " The other revisions were skipped by an earlier restore, and contain no writes."
	}
	if answer = fmt.Sprintf("lose %d revisions", l.Revisions); !l.Counted {
		answer += " or more"
	}
	return message, answer
}

type stoppedData struct {
	Revision      int64 `cty:"revision"`
	Ahead         int64 `cty:"ahead"`
	LossConfirmed bool  `cty:"loss_confirmed" optional:"true"`
}

type countedLoss struct {
	Highest int64 `cty:"highest"`
	Saved   int64 `cty:"saved"`
}

type finalLoss struct {
	Revisions int64 `cty:"revisions"`
	Grew      bool  `cty:"grew"`
}

func recountLoss(data []stoppedData, before countedLoss) finalLoss {
	l := finalLoss{Revisions: max(before.Highest-before.Saved, 0)}
	for _, d := range data {
		l.Revisions = max(l.Revisions, d.Revision+max(d.Ahead, 0)-before.Saved)
		isUncounted := d.Revision > max(before.Highest, before.Saved)
		l.Grew = l.Grew || (isUncounted && !d.LossConfirmed)
	}
	return l
}
