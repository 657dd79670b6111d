package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/host/datatrial"
)

// DataFault is why a member cannot continue with the data on its host. Any fault makes the data recovery.Useless, which
// is the proof that a replacement needs.
type DataFault int

const (
	NoDataFault DataFault = iota
	RunsInOtherCluster
	DataMissing
	DataOfOtherCluster
	DataDamaged
	RevisionsMissing
	WALTruncated
	WALBootstrapped
	RaftSnapshotMissing
	ElectedOnOldWAL
	DataOfRemovedMember
	DataOfOtherMember
	BlamedByExit // the data shows no fault, but etcd has named damage at its last exit
)

func (j *judge) hasDataFault(m world.Member) bool { return j.findDataFault(m) != NoDataFault }

func (j *judge) findDataFault(m world.Member) DataFault {
	h := j.Host(m.Host)
	switch {
	case m.Foreign != "":
		return RunsInOtherCluster
	case h.LacksData() && j.isSetToJoin(m):
		return NoDataFault
	case h.LacksData():
		return DataMissing
	}
	if fault := j.findStoredFault(m, h); fault != NoDataFault {
		return fault
	}
	exitCounts := h.Data == nil || j.HasQuorum()
	if exitCounts && exitedOnDamage(h) {
		return BlamedByExit
	}
	return NoDataFault
}

// findStoredFault returns what the WAL and the database themselves show.
func (j *judge) findStoredFault(m world.Member, h *facts.Host) DataFault {
	d := h.Data
	switch {
	case d == nil:
		return NoDataFault
	case d.Cluster != "" && j.ID != "" && d.Cluster != j.ID:
		return DataOfOtherCluster
	case d.Problem != "" && !j.canFillWAL(h) && !canRebuildDatabase(h):
		return DataDamaged
	case d.Missing.Count > 0:
		return RevisionsMissing
	case d.IsLogCut() && !j.canFillWAL(h):
		return WALTruncated
	case d.Member != "" && d.Cluster == "":
		return WALBootstrapped
	case d.Snap == 0 && exitedOnMissingSnapshot(h):
		return RaftSnapshotMissing
	case j.wasElectedOnOldWAL(d):
		return ElectedOnOldWAL
	case d.Removed, j.wasRemovedByRun(m, h):
		return DataOfRemovedMember
	case d.Member != "" && m.ID != "" && d.Member != m.ID:
		return DataOfOtherMember
	}
	return NoDataFault
}

// wasRemovedByRun reports whether the run that has stopped a voter has then removed it. The voter's own data cannot show
// that, and it is the source of the member list if the other members have lost theirs.
func (j *judge) wasRemovedByRun(m world.Member, h *facts.Host) bool {
	run := j.FindRun(h.HeldBy)
	switch {
	case j.Cluster.Known, m.Learner, len(m.PeerURLs) == 0:
		return false
	case run == nil || !run.Open:
		return false
	case run.ClusterID != j.ID || len(run.PeerURLs) == 0:
		return false
	}
	oldAndNewURLs := slices.Concat(m.PeerURLs, j.Spec(h.Name).Member.PeerURLs)
	return !world.SharesAddress(run.PeerURLs, oldAndNewURLs)
}

// mayBeFixed reports whether etcd's last exit may have been on other data, as before a disk was mounted.
func (j *judge) mayBeFixed(m world.Member) bool {
	h := j.Host(m.Host)
	return h.Data != nil && j.findDataFault(m) == BlamedByExit && !exitedOnThisWAL(h)
}

// wasElectedOnOldWAL reports whether the WAL is an old copy on which a leader was elected, and which has no writes since.
// Its member votes for no member that has the committed entries. Without a raft snapshot, etcd exits whenever it leads one.
func (j *judge) wasElectedOnOldWAL(d *memberdata.Observation) bool {
	if j.HasQuorum() || !d.LogReadable || d.Snap > 0 {
		return false
	}
	committed := j.findCommitted()
	var term uint64 // the last one of the complete WALs
	for _, h := range j.Hosts {
		if j.isOwnData(h) && h.Data.Problem == "" && h.Data.Index >= committed {
			term = max(term, h.Data.Term)
		}
	}
	return d.Index < committed && term > 0 && d.WriteTerm <= term && term < d.Term
}

// canRebuildDatabase reports whether a start would rebuild a missing database. Without a trial the start itself has to
// show it, so this holds until one has failed on this data. Such a start leaves an unused database.
func canRebuildDatabase(h *facts.Host) bool {
	switch {
	case !h.Data.Rebuildable || h.Trial.Outcome == datatrial.Refused:
		return false
	case h.Trial.Outcome == datatrial.Starts:
		return true
	}
	return h.Failure == "" || !h.Data.DatabaseUnused
}

// canFillWAL reports whether the data lacks nothing but the end of its WAL, etcd accepts that, and a voter can send the
// missing entries. Without such a voter, the member would give their indexes to new writes, and then skip these.
func (j *judge) canFillWAL(h *facts.Host) bool {
	d := h.Data
	lacksOnlyEntries := d.LogTrails && (d.Whole || d.Locked)
	if !lacksOnlyEntries || !j.acceptsShortWAL(h) {
		return false
	}
	return slices.ContainsFunc(j.members, func(m world.Member) bool { return j.canSendEntries(m, d) })
}

// canSendEntries reports whether the member is a voter with all entries that the database in d has applied.
func (j *judge) canSendEntries(m world.Member, d *memberdata.Observation) bool {
	own := j.Host(m.Host).Data
	switch {
	case m.Learner:
		return false
	case own == nil:
		return m.Health == world.Healthy && m.Applied >= d.Outline.Applied && m.Revision >= d.Outline.Revision
	}
	return !own.LogTrails && own.Index >= d.Outline.Applied && own.Term >= d.Term && !j.hasDataFault(m)
}

// acceptsShortWAL reports whether the host's etcd may start with a WAL that ends before its database. Its version counts
// only where no trial was possible.
func (j *judge) acceptsShortWAL(h *facts.Host) bool {
	waitsOnIt := h.Data.Locked && h.Runs() && !j.HasQuorum()
	switch {
	case h.Trial.Outcome == datatrial.Refused:
		return false
	case h.Trial.Outcome == datatrial.NotTried && !waitsOnIt:
		return appliesBeforeSaving(cmp.Or(h.Version, h.Data.Outline.Version))
	}
	return true // an unfinished trial is not a reason to give up data
}

// appliesBeforeSaving reports whether this version of etcd applies committed entries while it saves them, so that a
// power cut can leave its WAL behind its database.
func appliesBeforeSaving(text string) bool {
	switch releases.Minor(text) {
	case "3.4":
		return releases.IsBefore(text, "3.4.21")
	case "3.5":
		return releases.IsBefore(text, "3.5.5")
	}
	return releases.IsAtLeast(text, "3.6")
}

// findCommitted returns the highest index that any data of this cluster knows to be committed.
func (j *judge) findCommitted() uint64 {
	_, committed := j.Progress()
	for _, h := range j.Hosts {
		if j.isOwnData(h) {
			committed = max(committed, h.Data.Commit, h.Data.Applied)
		}
	}
	return committed
}
