package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// Clients of the restored cluster have seen its revisions, and hold its tokens. If the old data came back as it is, they
// would miss changes and hang. So it is first rebuilt where it was set aside: ExportType edits the most recent copy once,
// and ImportType gives the result to each old member as a raft snapshot. The members keep their IDs. Editing each copy
// by itself would not do, because the copies end at different entries.

// oldPlace is where a host has the old member's data.
type oldPlace struct {
	Member string `json:"member"` // the directory with snap
	WAL    string `json:"wal"`
	Kept   string `json:"kept"` // the file that keeps the database which a rebuild replaces
}

func (h restoredHost) findOldPlace(dataDir string) oldPlace {
	dirs := h.findOldDirs(dataDir)
	p := oldPlace{Member: dirs.Data, WAL: dirs.WAL, Kept: h.data.as("rebuild") + ".former.db"}
	if h.data.path == dataDir { // else only member was set aside, as in a mount point
		p.Member = path.Join(p.Member, "member")
	}
	return p
}

func (p oldPlace) request() memberdata.Request {
	return memberdata.Request{DataDir: p.Member, IsMember: true, WALDir: p.WAL, SkipPages: true}
}

// findOwnOldPlace is for a task on a host whose old data is still set aside.
func findOwnOldPlace(ctx context.Context, l engine.Look, run string, lost []string) (_ oldPlace, err error) {
	if run, err = completeRunID(ctx, l, run, lost); err != nil {
		return oldPlace{}, err
	}
	var h restoredHost
	if err := h.readFiles(ctx, l, run); err != nil {
		return oldPlace{}, err
	}
	if !h.data.before {
		return oldPlace{}, fmt.Errorf("the old data is not at %s", h.data.as("before"))
	}
	return h.findOldPlace(l.Cluster.DataDir), nil
}

// mayHaveServed reports whether a client can have reached the restored cluster. hiddenURLs are those of its quarantine.
func (all restoredHosts) mayHaveServed(hiddenURLs []string) bool {
	lostBefore := lists.FlatMap(all, func(h restoredHost) []string { return h.point.Lost })
	return slices.ContainsFunc(all, func(h restoredHost) bool {
		if h.usage == nil {
			return h.Dead && !slices.Contains(lostBefore, h.Host)
		}
		isUnread := h.usage.Unknown != "" || (h.isRestored() && !h.usage.HasWAL)
		return isUnread || len(lists.Without(h.usage.ClientURLs, hiddenURLs...)) > 0
	})
}

func (h restoredHost) hasOldDataInPlace() bool { return h.Looked && h.point.HadData && !h.data.before }

// oldCopy is the old data on one host.
type oldCopy struct {
	memberdata.Observation
	host         string
	hasBeenBuilt bool // an earlier attempt has begun to rebuild it
	err          error
}

func (h restoredHost) readOldCopy(ctx context.Context, l engine.Look) (c oldCopy) {
	c.host = h.Host
	r, err := l.At(ctx, h.Host)
	if err != nil {
		c.err = err
		return c
	}
	place := h.findOldPlace(l.Cluster.On(h.Host).DataDir)
	answer, readErr := memberdata.Ask(ctx, r, place.request())
	c.Observation = answer.Observation
	c.hasBeenBuilt, err = pathstate.Exists(ctx, r, place.Kept)
	c.err = errors.Join(readErr, err)
	return c
}

// chooseRebuild sets the results about a rebuild, or adds why it is not possible.
func (all restoredHosts) chooseRebuild(ctx context.Context, l engine.Look, a undoCheckArgs, r *undoCheckResults) error {
	// No restored member starts before the last swap, and all hosts are rebuilt before the first one is put back.
	if slices.ContainsFunc(all, restoredHost.hasOldDataInPlace) || !all.mayHaveServed(lists.Without(a.Endpoints, l.Cluster.Endpoints...)) {
		return nil
	}
	setAside := lists.Filter(all, func(h restoredHost) bool { return h.Looked && h.data.before })
	copies := lists.MapParallel(setAside, func(h restoredHost) oldCopy { return h.readOldCopy(ctx, l) })
	if failed := lists.Find(copies, func(c oldCopy) bool { return c.err != nil }); failed != nil {
		return fmt.Errorf("reading the old data on %s: %w", failed.host, failed.err)
	}
	hasBegun := slices.ContainsFunc(copies, func(c oldCopy) bool { return c.hasBeenBuilt })
	if a.KeepRevision && !hasBegun { // rebuilt and original members must not be mixed
		return nil
	}
	// A member with damaged data does not start, and stays as it is.
	copies = lists.Filter(copies, func(c oldCopy) bool { return c.Whole && c.Problem == "" && !c.Removed && c.Cluster == r.OldClusterID })
	if len(copies) == 0 {
		r.Problems = []string{"clients may have used the restored cluster, and no host has intact old data whose revision could be raised"}
		r.Instead = "To put the old data back as it is, run " + advice.Run("undo-restore", "run="+a.Run, "keep_revision=true") + ", and then restart all clients."
		return nil
	}
	best := slices.MaxFunc(copies, func(a, b oldCopy) int { return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index)) })
	r.RebuiltFrom, r.Rebuilt = best.host, lists.Map(copies, func(c oldCopy) string { return c.host })
	if !slices.ContainsFunc(all, func(h restoredHost) bool { return h.Looked && !h.Masked }) {
		r.RaiseTo = world.RaiseAbove(all.findHighest(copies), time.Now())
	}
	return nil
}

// findHighest returns the highest revision or raft index that the old or the restored cluster can have reached.
func (all restoredHosts) findHighest(copies []oldCopy) (highest int64) {
	for _, c := range copies {
		highest = max(highest, int64(c.Index), c.Revision+int64(c.Index-min(c.Applied, c.Index)))
	}
	for _, h := range all {
		if u := h.usage; u != nil {
			highest = max(highest, int64(u.End.Index), max(u.Revision, h.marker.Revision)+u.Writes+u.Revocations)
		}
	}
	return highest
}
