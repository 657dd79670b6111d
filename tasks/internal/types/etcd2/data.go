package etcd2

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

func dataType() *engine.Type {
	return engine.Define(engine.Spec[dataArgs, dataResults, dataResults]{
		Name:      "etcd2_data",
		Doc:       "Reads the WAL in a data directory: the member, the cluster, and the last entry. etcd may be running.",
		Effect:    engine.Read,
		Where:     engine.OnHost,
		Usual:     engine.Usual{Seconds: 0.2},
		Retryable: true,
		Observe: func(ctx context.Context, l engine.Look, a dataArgs) (dataResults, error) {
			if path.Clean(a.DataDir) != path.Clean(l.Cluster.DataDir) { // the unit's settings do not apply to a copy
				return readDataDir(ctx, l.Host, rawformat.DefaultDirs(a.DataDir))
			}
			return readUnitData(ctx, l, l.Cluster.Unit, a.DataDir)
		},
		Report: func(_ dataArgs, s dataResults) dataResults { return s },
		Plan: func(p engine.Planning, a dataArgs, s dataResults) (engine.Planned, dataResults) {
			switch {
			case p.Unknown["data_dir"]:
				return engine.Planned{Summary: "the member's WAL"}, s
			case !p.Observed:
				return engine.Planned{Summary: "the WAL in " + a.DataDir}, s
			case !s.Exists:
				return engine.Planned{Summary: a.DataDir + ": no WAL"}, s
			case s.Damage != "":
				return engine.Planned{Summary: s.Damage, Evidence: true}, s
			}
			return engine.Planned{Summary: fmt.Sprintf("%s: member %s of cluster %s, term %d, index %d", a.DataDir, s.MemberID, s.ClusterID, s.Term, s.Index), Evidence: true}, s
		},
	})
}

// dataArgs is the arguments of etcd2_data.
type dataArgs struct {
	DataDir string `play:"data_dir,cluster,abspath,nosecret" doc:"The data directory of the member."`
}

// dataResults is the results of etcd2_data.
type dataResults struct {
	Exists    bool   `play:"exists" doc:"Whether the directory contains a member's WAL."`
	MemberID  string `play:"member_id" doc:"The member's ID, hex; empty without a WAL."`
	ClusterID string `play:"cluster_id" doc:"The cluster's ID, hex."`
	Term      uint64 `play:"term" doc:"The term of its last entry."`
	Index     uint64 `play:"index" doc:"The index of its last entry. Of several members, the one with the highest term and, among these, the highest index has lost the least."`
	Commit    uint64 `play:"commit" doc:"The highest index that the member knew to be committed."`
	Damage    string `play:"damage" doc:"Why the WAL cannot be read to its end; empty if it can. If it cannot, index is the last entry that was read."`
	Proxy     bool   `play:"proxy" doc:"Whether the directory contains the member list of a v2 proxy."`
}

// readUnitData is readDataDir for the WAL that a unit would start with.
func readUnitData(ctx context.Context, l engine.Look, unit, dataDir string) (dataResults, error) {
	dirs, err := inspect.ReadDirs(ctx, l.Host, unit, dataDir)
	if errors.Is(err, engine.ErrImagined) && l.AtNow != nil { // the plan edits the unit, and the run reads it again
		var present conn.Reader
		if present, err = l.AtNow(ctx, l.Host.Name()); err != nil {
			return dataResults{}, err
		}
		dirs, err = inspect.ReadDirs(ctx, present, unit, dataDir)
	}
	if err != nil {
		return dataResults{}, err
	}
	return readDataDir(ctx, l.Host, dirs)
}

// readDataDir reads the WAL of a member, and looks for the directory of a proxy.
func readDataDir(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (s dataResults, err error) {
	if s.Proxy, err = pathstate.Exists(ctx, r, path.Join(dirs.Data, "proxy")); err != nil {
		return s, err
	}
	w, err := inspect.ReadWAL(ctx, r, dirs)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	s.Exists = true
	s.MemberID, s.ClusterID, s.Term, s.Index, s.Commit = w.Member, w.Cluster, w.Term, w.Index, w.Commit
	if errors.Is(err, rawformat.ErrDamaged) {
		s.Damage, err = err.Error(), nil
	}
	return s, err
}
