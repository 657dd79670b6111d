package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// This file chooses the verb or program that creates the data directory, and makes its request.

// restoreRequest is the request of the verb snapshot-restore. The answer is the Marker, with
// the revision.
type restoreRequest struct {
	Marker        provenance.Marker `json:"marker"`
	Staging       string            `json:"staging"`
	StagingLog    string            `json:"staging_log,omitempty"` // where the log is created; "" for member/wal in Staging
	MemberTo      string            `json:"member_to,omitempty"`   // where the directory member is moved in the end; "" leaves it in Staging
	Unhashed      bool              `json:"unhashed"`
	Checked       bool              `json:"checked,omitempty"` // the snapshot is known to be intact
	Digests       bool              `json:"digests,omitempty"` // the marker gets a digest
	ServerVersion string            `json:"server_version"`
	LastRevision  int64             `json:"last_revision"`
	Workplace     owner.Workplace   `json:"workplace,omitzero"`
	Edits         renewal.Edits     `json:"edits,omitzero"` // without Skip, which only the host can compute

	// For snapshot-continue: the data of the member, and the IDs of further members that its cluster has had.
	Old    rawformat.Dirs `json:"old,omitzero"`
	Former []string       `json:"former,omitempty"`
	// EvenIfCorrupt continues also with data for which etcd has raised the alarm CORRUPT.
	EvenIfCorrupt bool `json:"even_if_corrupt,omitempty"`
}

// log returns the directory in which the log is created.
func (q restoreRequest) log() string {
	return cmp.Or(q.StagingLog, rawformat.DefaultDirs(q.Staging).WAL)
}

// listLeft returns the temporary paths that an earlier attempt has left.
func (a restoreArgs) listLeft(l engine.Look, s restoreState) (left []string) {
	if s.Staging.Exists {
		left = append(left, a.stagingDir(l.RunID))
	}
	if s.Build.Exists {
		left = append(left, a.buildDir(l.Cluster, l.RunID))
	}
	if s.Log != nil && s.Log.Staging.Exists {
		left = append(left, a.stagingLog(l.Cluster, l.RunID))
	}
	return left
}

// makeDataDir creates the data directory under its temporary name, with its marker.
func makeDataDir(ctx context.Context, h engine.Hands, a restoreArgs, s restoreState) (provenance.Marker, error) {
	want, staging := a.expectedMarker(h.Look, s), a.stagingDir(h.RunID)
	t, err := onhost.Find(ctx, h.Host)
	if err != nil {
		return provenance.Marker{}, engine.Definite(err)
	}
	edits, err := a.chooseEdits(ctx, h.Look)
	if err != nil {
		return provenance.Marker{}, engine.Definite(err)
	}
	consumes := a.consumes(h.Cluster) && t.Fits() == nil
	if !consumes { // else what is left may be the only copy on the host, which the verb continues with
		if err := removeLeft(ctx, h, a.listLeft(h.Look, s)...); err != nil {
			return provenance.Marker{}, err
		}
	}
	isInUsersFolder := s.Parent.Owner != "root" && s.Parent.Owner == h.Cluster.User
	canBecomeUser := isInUsersFolder && t.Fits() == nil // see owner.Workplace
	digests := !edits.IsZero() || (s.Snapshot.Size > heavy.Little && t.Fits() == nil)
	needsVerb := a.memberOnly(h.Cluster) || consumes || canBecomeUser || digests
	own := useHostEtcdutl(t, a.bumpOrZero() > 0) && !needsVerb
	if !own {
		if err := t.Provide(ctx, h.Host, h.Progress); err != nil {
			return provenance.Marker{}, engine.Definite(err)
		}
	}
	defer snapfile.RepeatStatus(ctx, h.Look, "restoring %s", a.Snapshot)()
	build := a.buildDir(h.Cluster, h.RunID)
	defer snapfile.WatchGrowth(ctx, h.Look, path.Join(build, rawformat.DatabaseFile), want.Size)()
	q := restoreRequest{
		Marker: want, Staging: build, StagingLog: a.stagingLog(h.Cluster, h.RunID), Unhashed: a.SkipHashCheck, ServerVersion: plans.ValueOr(a.ServerVersion, ""),
	}
	q.LastRevision, q.Digests, q.Edits = plans.ValueOr(a.LastRevision, 0), digests, edits
	q.Checked = want.Size >= memo.Large && snapfile.FindChecked(ctx, h.Look, a.Snapshot, a.SkipHashCheck) != nil
	q.Workplace = owner.Workplace{Dir: path.Dir(a.DataDir), User: h.Cluster.User}
	if a.memberOnly(h.Cluster) {
		q.MemberTo, q.Workplace.Dir = staging, path.Dir(h.Cluster.DataDir)
	}
	var made provenance.Marker
	if a.Continues != nil {
		q.Old, q.Former, q.EvenIfCorrupt = a.findOldDirs(), a.Continues.MemberIDs, a.Continues.EvenIfCorrupt
		err := t.Do(ctx, h.Host, h.Progress, "snapshot-continue", q, &made)
		return made, snapfile.DefiniteIfAnswered(err)
	}
	if consumes {
		err := t.Do(ctx, h.Host, h.Progress, "snapshot-consume", q, &made)
		return made, snapfile.DefiniteIfAnswered(snapfile.AsDamaged(a.Snapshot, err))
	}
	if own {
		made, err = restoreWithEtcdutl(ctx, h, q)
	} else {
		err = snapfile.AsDamaged(a.Snapshot, t.Do(ctx, h.Host, h.Progress, "snapshot-restore", q, &made))
	}
	if err = snapfile.DefiniteIfAnswered(err); errors.Is(err, engine.ErrDefinite) {
		// A failed restore may have left an incomplete directory.
		if rerr := removeLeft(ctx, h, build, q.StagingLog); rerr != nil {
			err = fmt.Errorf("%w; also, the leftover files could not be removed: %w", err, rerr)
		}
	}
	return made, err
}
