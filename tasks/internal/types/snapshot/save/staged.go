package save

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

// listStaged returns the incomplete file. A complete snapshot stays, because somebody has asked for it. The exception
// is the one that a restore takes as its source, under the name that restore-v3 gives it.
func listStaged(_ context.Context, l engine.Look, a saveArgs, _ saveState) ([]engine.StagedCopy, error) {
	staged := []engine.StagedCopy{{Path: saveRequest{Path: a.Path, Run: l.RunID}.partPath()}}
	if a.Path != l.Cluster.DataDir+".snapshot-"+l.RunID+".db" {
		return staged, nil
	}
	source := &engine.StagedSource{Check: func(ctx context.Context) error { return checkMemberHasData(ctx, l, a) }}
	return append(staged,
		engine.StagedCopy{Path: snaprecord.TrialPath(a.Path), IsRollbackData: true},
		engine.StagedCopy{Path: a.Path, IsRollbackData: true, Source: source},
		engine.StagedCopy{Path: snaprecord.Path(a.Path), IsRollbackData: true, Source: source},
	), nil
}

// checkMemberHasData returns an error unless the member on the task's host is seen to have what the snapshot has.
func checkMemberHasData(ctx context.Context, l engine.Look, a saveArgs) error {
	source := "its source, the member on " + l.Host.Name()
	// If the member's database was deleted while etcd runs, the snapshot is all that would survive a restart.
	if _, err := l.Host.Stat(ctx, rawformat.DefaultDirs(l.Cluster.DataDir).Database()); err != nil {
		return fmt.Errorf("%s, has no database that can be read: %w", source, err)
	}
	var saved snaprecord.Record
	text, err := l.Host.ReadFile(ctx, snaprecord.Path(a.Path))
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // an interrupted removal may have taken the record
		return fmt.Errorf("%s, cannot be compared with the snapshot: %w", source, err)
	}
	endpoints := l.Cluster.Endpoints
	if a.Endpoint != nil {
		endpoints = []string{*a.Endpoint}
	}
	c := etcdclient.Survey(ctx, l, endpoints)
	switch m := c.OnHost(l.Host.Name()); {
	case !c.Known || m == nil || m.Revision == 0:
		return fmt.Errorf("%s, does not answer", source)
	case m.Revision < saved.Revision || (saved.ClusterID != "" && saved.ClusterID != c.ID):
		return fmt.Errorf("%s, has other data now", source)
	}
	return nil
}
