package undo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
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
	host      string
	place     oldPlace
	free      uint64   // bytes, the lower of the places that a rebuild writes to
	isRebuilt bool     // by an earlier attempt
	corrupt   []string // the members that a CORRUPT alarm in its database names
	err       error
}

func (h restoredHost) readOldCopy(ctx context.Context, l engine.Look) oldCopy {
	dataDir := l.Cluster.On(h.Host).DataDir
	c := oldCopy{host: h.Host, place: h.findOldPlace(dataDir)}
	r, err := l.At(ctx, h.Host)
	if err != nil {
		c.err = err
		return c
	}
	answer, readErr := memberdata.Ask(ctx, r, c.place.request())
	isKept, keptErr := pathstate.Exists(ctx, r, c.place.Kept)
	beside, besideErr := r.FreeBytes(ctx, path.Dir(dataDir))
	within, withinErr := r.FreeBytes(ctx, c.place.Member)
	c.Observation, c.free, c.err = answer.Observation, min(beside, within), errors.Join(readErr, keptErr, besideErr, withinErr)
	c.isRebuilt = isKept && c.Index == c.Snap // its WAL ends with the raft snapshot
	if hasAlarm := c.Outline != nil && c.Outline.HasAlarm; hasAlarm && c.err == nil {
		c.corrupt, c.err = askCorruptMembers(ctx, r, path.Join(c.place.Member, "snap/db"))
	}
	return c
}

const corruptVerb = "database-corrupt-members"

func askCorruptMembers(ctx context.Context, r conn.Reader, database string) (ids []string, err error) {
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return nil, err
	}
	err = tool.Ask(ctx, r, corruptVerb, database, &ids)
	return ids, err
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
	// A member with damaged data does not start, and stays as it is.
	copies = lists.Filter(copies, func(c oldCopy) bool { return c.Whole && c.Problem == "" && !c.Removed && c.Cluster == r.OldClusterID })
	if why, instead := a.findRebuildObstacle(copies); why != "" {
		r.Problems, r.Instead = []string{why}, instead
		return nil
	}
	if len(copies) == 0 {
		return nil
	}
	best := findMostRecent(copies)
	if !a.KeepRevision {
		best = *chooseSource(copies) // without one, there is an obstacle
		r.RebuiltFrom, r.Rebuilt = best.host, lists.Map(copies, func(c oldCopy) string { return c.host })
		r.RaiseTo = world.RaiseAbove(all.findHighest(copies), time.Now())
	}
	if l.RunID == a.Run { // the old cluster has admitted this very run, and nobody has changed the users since
		return nil
	}
	return all.chooseAccess(ctx, l, best, r)
}

func findMostRecent(copies []oldCopy) oldCopy {
	return slices.MaxFunc(copies, func(a, b oldCopy) int { return a.End().Compare(b.End()) })
}

// chooseSource returns the copy that all members get; nil if each one may be corrupt or may lack writes. copies must
// not be empty.
func chooseSource(copies []oldCopy) *oldCopy {
	const unknownMember = "0" // etcd cannot tell which member differs
	corrupt := lists.FlatMap(copies, func(c oldCopy) []string { return c.corrupt })
	if len(corrupt) == 0 || len(copies) == 1 {
		return new(findMostRecent(copies))
	}
	// The alarm stops all writes, so a copy that has the alarm has them all.
	trusted := lists.Filter(copies, func(c oldCopy) bool { return len(c.corrupt) > 0 && !slices.Contains(corrupt, c.Member) })
	if len(trusted) == 0 || slices.Contains(corrupt, unknownMember) {
		return nil
	}
	return new(findMostRecent(trusted))
}

// findRebuildObstacle returns a clause and sentences; both are "" if the undo can be done as it was asked for.
func (a undoCheckArgs) findRebuildObstacle(copies []oldCopy) (why, instead string) {
	const replaySpace = 2 * snapfile.WALSpace
	asItIs := "To put the old data back as it is, run " + adviseKeeping(a.Run, a.Lost) + ", and then restart all clients."
	var needed uint64
	for _, c := range copies {
		needed = max(needed, 2*uint64(c.Size)+replaySpace)
	}
	rebuilt := lists.Find(copies, func(c oldCopy) bool { return c.isRebuilt })
	full := lists.Find(copies, func(c oldCopy) bool { return c.free < needed })
	if rebuilt != nil {
		asItIs = "Rebuilt and original members must not be mixed, so leave out keep_revision."
	}
	switch {
	case a.KeepRevision && rebuilt != nil:
		return "an earlier attempt has already raised the revision on " + rebuilt.host, asItIs
	case a.KeepRevision:
		return "", ""
	case len(copies) == 0:
		return "clients may have used the restored cluster, and no host has intact old data whose revision could be raised", asItIs
	case chooseSource(copies) == nil:
		return "the old cluster has a CORRUPT alarm, and no member's data is known to be correct and complete, so all members could get wrong data", asItIs
	case full != nil:
		why = fmt.Sprintf("raising the revision needs %s on %s, which has %s free", size.Format(int64(needed)), full.host, size.Format(int64(full.free)))
		return why, "Free up space there, and try again. " + asItIs
	}
	return "", ""
}

// adviseKeeping returns the command for an undo without a rebuild.
func adviseKeeping(run string, lost []string) string {
	if len(lost) == 0 {
		return advice.Run("undo-restore", "run="+run, "keep_revision=true")
	}
	return advice.Run("undo-restore", "run="+run, "lost="+strings.Join(lost, ","), "keep_revision=true")
}

// chooseAccess treats the old data as a snapshot that replaces the restored cluster.
func (all restoredHosts) chooseAccess(ctx context.Context, l engine.Look, best oldCopy, r *undoCheckResults) error {
	returning, err := accounts.Read(ctx, l, best.host, path.Join(best.place.Member, "snap/db"))
	if err != nil {
		return fmt.Errorf("reading the old users on %s: %w", best.host, err)
	}
	present, err := accounts.ReadPresent(ctx, l, all.names(restoredHost.hasNewData))
	if err != nil {
		return err
	}
	d := accounts.Undo().Decide(l.Cluster.Auth.Username, accounts.Summarize(l.Cluster, returning), present.Summary)
	if r.RebuiltFrom == "" {
		d = d.WithoutEdits(returning.IsEnabled())
	}
	if d.Refusal != "" {
		r.Problems, r.Instead = []string{"it would refuse the inventory's credentials"}, d.Refusal
	}
	r.Results = d.Report(present.Host)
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
