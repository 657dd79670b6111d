package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// When a member starts beside a quorum, the leader may replace its database by a snapshot. So its data is copied
// first, unless its history is shown to be a prefix of the cluster's. Without a quorum nothing is compared or copied,
// because the start may be what brings the quorum back.
//
// A member that is shown to have diverged is not started at all. A copy would save its writes, but not the cluster:
// raft trusts terms and indexes, so the member may serve its own data, or even be elected.

// compareTimeout limits the comparison of histories, so that a slow host leaves time for the copy and the start.
const compareTimeout = 30 * time.Second

// overwriteRisk is what a start may do to the data of a member that has not served during this command.
type overwriteRisk struct {
	host conn.Reader // without the changes of a plan
	copy dataCopy

	// These are set by assess.
	assessed bool
	history  lineage.Comparison
	existing string // the path of a copy that makes another one needless
	obstacle string // why no copy can be made; "" if one can
}

// findRisk returns nil if the member has the cluster's history, or no data directory.
func findRisk(ctx context.Context, l engine.Look, start etcdunit.Start) (r *overwriteRisk, err error) {
	dir := l.Cluster.DataDir
	if set, _ := start.DataDir(); path.IsAbs(set.Value) && !start.GuessesDataDir() {
		dir = path.Clean(set.Value)
	}
	if dir == "" || lineage.HasServed(l.Kept, l.Host.Name()) {
		return nil, nil
	}
	top, member := conn.Glance{What: conn.Stat, Path: dir}, conn.Glance{What: conn.Stat, Path: path.Join(dir, "member")}
	conn.LookAt(ctx, l.Host, &top, &member)
	if errors.Is(member.Err, fs.ErrNotExist) {
		return nil, nil
	}
	r = &overwriteRisk{host: l.Host}
	if isPlan := l.Began.IsZero(); isPlan && l.AtNow != nil {
		if r.host, err = l.AtNow(ctx, l.Host.Name()); err != nil {
			return nil, err
		}
		conn.LookAt(ctx, r.host, &top)
	}
	r.copy = placeCopy(inspect.FindDirs(start, dir), top.Info, l.RunID) // measure reports a directory that cannot be read
	return r, nil
}

// recallCluster returns the last survey of the command, which in Apply is that of the guard.
func recallCluster(ctx context.Context, l engine.Look) *world.Cluster {
	if c := lineage.LastSurvey(l.Kept); c != nil {
		return c
	}
	return new(etcdclient.Survey(ctx, l, l.Cluster.Endpoints))
}

// assess compares the histories and looks for room, once, and only if a quorum serves without the member.
func (r *overwriteRisk) assess(ctx context.Context, l engine.Look, c *world.Cluster) {
	if r.assessed || !lineage.ServesWithout(c, r.host.Name()) {
		return
	}
	unread := r.copy.measure(ctx, r.host)
	if unread == nil && r.copy.size == 0 {
		return
	}
	limited, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	r.assessed, r.history = true, lineage.Compare(limited, l, *c, r.host, r.copy.of)
	if r.history.Relation != lineage.Unknown {
		return
	}
	if unread != nil {
		r.obstacle = unread.Error()
		return
	}
	r.copy.stamp = cmp.Or(r.history.Stamp, r.copy.stamp)
	r.existing = r.copy.findExisting(ctx, r.host)
	if r.existing == "" {
		r.obstacle = r.copy.whyNoRoom(c)
	}
}

// threatens reports whether a start in this cluster may destroy writes. r may be nil.
func (r *overwriteRisk) threatens(c *world.Cluster) bool {
	return r != nil && r.assessed && r.history.Relation != lineage.Prefix && lineage.ServesWithout(c, r.host.Name())
}

// threatensInModel is threatens for a plan, whose earlier tasks may replace the data that was compared.
func (r *overwriteRisk) threatensInModel(c *world.Cluster) bool {
	if !r.threatens(c) || c.Replaced {
		return false
	}
	m := c.OnHost(r.host.Name())
	return m == nil || m.Planned == ""
}

func (r *overwriteRisk) describe() string {
	return fmt.Sprintf("the leader's snapshot may overwrite writes that only %s has, because %s", r.host.Name(), r.history.Why)
}

func (r *overwriteRisk) describeObstacle() string {
	return r.describe() + ". Its data cannot be copied first: " + r.obstacle
}

// observeRisk sets the risk of the start that the task makes.
func (s *unitState) observeRisk(ctx context.Context, l engine.Look, a unitArgs) (err error) {
	onlyWaits := a.State == "started" && (s.phase() == starting || s.phase() == running)
	isNew := s.Data.Known && !s.Data.Present && s.start.DataDirConflict(l.Cluster) == ""
	if !a.starts() || onlyWaits || isNew {
		return nil
	}
	s.risk, err = findRisk(ctx, l, s.start)
	if s.risk != nil {
		s.risk.assess(ctx, l, recallCluster(ctx, l))
		s.DataCopy = cmp.Or(s.risk.existing, s.risk.copy.path)
	}
	return err
}

// whyNoCopy says why a start would need a copy of the data that cannot be made; "" if it needs none, or if there is room.
func whyNoCopy(ctx context.Context, l engine.Look, c *world.Cluster, start etcdunit.Start) (string, error) {
	if !lineage.ServesWithout(c, l.Host.Name()) {
		return "", nil
	}
	r, err := findRisk(ctx, l, start)
	if r == nil {
		return "", err
	}
	hasRoom := r.copy.measure(ctx, r.host) == nil && r.copy.whyNoRoom(c) == ""
	if hasRoom { // which saves the comparison
		return "", nil
	}
	r.assess(ctx, l, c)
	if r.obstacle == "" {
		return "", nil
	}
	return engine.Capitalize(r.describeObstacle()) + ".", nil
}

// warn adds the risk and the copy to the plan of a start. r may be nil.
func (r *overwriteRisk) warn(c *world.Cluster, planned *engine.Planned) {
	if !r.threatensInModel(c) || r.history.Relation != lineage.Unknown {
		return
	}
	outcome := "Its data is first copied to " + r.copy.path + "."
	switch {
	case r.existing != "":
		outcome = "A copy of its data is already in " + r.existing + "."
	case r.obstacle != "":
		outcome = "No copy of its data is kept."
	default:
		planned.Summary += ", after copying its data"
	}
	planned.Warnings = append(planned.Warnings, engine.Diagnostic{
		Summary: "A start may overwrite data", Detail: engine.Capitalize(r.describe()) + ". " + outcome,
	})
}

// check refuses the start of a member that has diverged, and a start whose copy cannot be made.
func (r *overwriteRisk) check(a unitArgs) []world.Check {
	if r.history.Relation == lineage.Diverged {
		return []world.Check{{
			ID:   "same-history",
			Text: fmt.Sprintf("the data on %s has diverged from the cluster's: %s. If it is started, it may serve other data than the rest, or become their leader", r.host.Name(), r.history.Why),
			Help: advice.Inline("check") + " shows how to continue with either history. A replacement keeps the member's data on its host",
		}}
	}
	if r.obstacle == "" || a.AllowNoCopy {
		return nil
	}
	return []world.Check{{
		ID: "data-is-copied", Text: r.describeObstacle(),
		Help: "free up space for the copy, or set allow_no_copy in this task. " + advice.Run("start-member", "hosts="+r.host.Name()) + " asks whether to start without a copy",
	}}
}

// keepCopy copies the data if the start threatens it, and returns the path of the copy; "" if there is none. After
// an error the member must not be started. r may be nil.
func (r *overwriteRisk) keepCopy(ctx context.Context, h engine.Hands, a unitArgs) (string, error) {
	if r == nil {
		return "", nil
	}
	c := recallCluster(ctx, h.Look)
	r.host = h.Host
	r.assess(ctx, h.Look, c) // the quorum may have come back since the observation
	if !r.threatens(c) {
		return "", nil
	}
	if err := (world.Verdict{Checks: r.check(a)}).Err(); err != nil {
		return "", engine.Definite(err)
	}
	if r.existing != "" || r.obstacle != "" {
		return r.existing, nil
	}
	h.Say("copying the data to %s", r.copy.path)
	progress.Allow(h.Look, r.copy.size)
	err := r.copy.write(ctx, h.Host) // before any stop, which would wake a frozen process
	if errors.Is(err, errDataInUse) {
		err = r.stopAndCopy(ctx, h, a)
	}
	if err != nil {
		return "", fmt.Errorf("etcd was not started, because its data could not be copied to %s: %w", r.copy.path, err)
	}
	return r.copy.path, h.GuardAgain(ctx) // the copy may have taken minutes
}

// stopAndCopy is for an etcd that writes to its data although it does not serve.
func (r *overwriteRisk) stopAndCopy(ctx context.Context, h engine.Hands, a unitArgs) error {
	if err := h.GuardAgain(ctx); err != nil {
		return err
	}
	if err := a.runner().Stop(ctx, h.Host); err != nil {
		return err
	}
	return r.copy.write(ctx, h.Host)
}

// findCopy returns the path if a complete copy is seen there; else nil.
func findCopy(ctx context.Context, r conn.Reader, dir string) (*string, error) {
	if dir == "" {
		return nil, nil
	}
	_, err := r.Stat(ctx, path.Join(dir, "member"))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // this login has made no copy that it cannot read
		return nil, nil
	}
	return &dir, err
}
