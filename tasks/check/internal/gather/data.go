package gather

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// readData reads log and database of a host; nil if that is not possible, which is noted under the subject.
func readData(ctx context.Context, r conn.Reader, h *hostReader, s facts.Subject) *memberdata.Observation {
	db, _ := r.Stat(ctx, rawformat.DefaultDirs(h.DataDir).Database()) // one that is missing has no size
	for try := 1; ; try++ {
		data, err := memberdata.ReadOnHost(ctx, r, h.DataDir, h.findDirs().WAL, db.Size > mostPageBytes)
		if err != nil {
			h.noteNotRead(ctx, s, err)
			return nil
		}
		if !data.Locked || !h.Loops || try == 3 { // an etcd that ends after each start has the lock for a moment
			return &data
		}
	}
}

// findDirs returns the directories of the etcd that runs, or else of the next start.
func (h *hostReader) findDirs() rawformat.Dirs {
	if now := h.seen.Now; now.ShowsAll() && !now.InContainer() {
		return inspect.FindDirs(now, h.DataDir)
	}
	return inspect.FindDirs(h.seen.BootSettings(), h.DataDir)
}

// lacksWritesInLog reads the data of a leader, unless it has a raft snapshot. Until the first one, a new member
// gets nothing but the log. A restored cluster has one from its beginning.
func lacksWritesInLog(ctx context.Context, r conn.Reader, h *hostReader) bool {
	files, err := r.ReadDir(ctx, rawformat.DefaultDirs(h.DataDir).SnapDir())
	if !errors.Is(err, fs.ErrNotExist) {
		h.noteNotRead(ctx, facts.LeaderWAL, err)
	}
	if err != nil || slices.ContainsFunc(files, func(f conn.Info) bool { return path.Ext(f.Path) == ".snap" }) {
		return false
	}
	d := readData(ctx, r, h, facts.LeaderWAL)
	return d != nil && d.LogLacksWrites
}

// compareHistory compares the WAL on a host with the cluster's, if it is that of a listed member.
func (h *hostReader) compareHistory(ctx context.Context, l engine.Look, c world.Cluster, r conn.Reader) lineage.Comparison {
	d := h.Data
	isListed := d != nil && d.Cluster == c.ID && c.Member(d.Member) != nil
	if !isListed || !lineage.ServesWithout(&c, h.Name) {
		return lineage.Comparison{}
	}
	found := lineage.Compare(ctx, l, c, r, h.findDirs())
	if d.LogReadable { // else the damage is the result
		h.noteNotRead(ctx, facts.MemberHistory, found.Unread)
	}
	return found
}

// isForked reports whether all complete members lack the last write in the host's database. It follows compareHistory.
func (h *hostReader) isForked(ctx context.Context, l engine.Look, c world.Cluster) bool {
	complete, o := c.Complete(), h.Outline()
	if !c.Known || len(complete) == 0 || o == nil || o.LastPut == nil {
		return false
	}
	isUsed := h.Data.Locked && c.OnHost(h.Name) != nil // so its revision is not compared as that of a copy
	var unread error
	for _, m := range complete {
		lacks, isBehind, err := examine.SeekWrite(ctx, l, m.Endpoint, *o.LastPut)
		mayHave := !lacks && (!isBehind || !isUsed)
		if err != nil {
			unread = err
		} else if mayHave {
			return false
		}
	}
	if h.Lineage.Relation == lineage.Unknown { // else the WALs have answered the question
		h.noteNotRead(ctx, facts.MemberHistory, unread)
	}
	return unread == nil
}

// breakTie sets e.Data.Different if the voters that serve have different data and no majority, and the intact database
// of a voter that cannot start makes a majority. sumKeys is etcd.SumKeys.
func breakTie(e examine.Examination, hosts []*facts.Host, sumKeys func(m world.Member, revision int64) (uint32, error)) {
	for _, h := range hosts {
		member := e.Cluster.OnHost(h.Name)
		isTied := e.Data != nil && !e.Data.Equal && e.Data.Different == nil
		isVoter := member != nil && !member.Learner
		hasOnlyDatabase := h.Data != nil && h.Data.KeysSum != 0 && h.Data.Problem != ""
		if !isTied || !isVoter || !hasOnlyDatabase {
			continue
		}
		var different []string
		agreeing := 1
		for _, m := range e.Cluster.Complete() {
			sum, err := sumKeys(m, h.Data.Revision)
			switch {
			case err != nil: // which proves nothing
				return
			case sum == h.Data.KeysSum:
				agreeing++
			default:
				different = append(different, m.ID)
			}
		}
		if agreeing >= e.Cluster.Budget().Quorum {
			e.Data.Different = different
		}
	}
}
