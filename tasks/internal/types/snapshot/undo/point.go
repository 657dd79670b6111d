package undo

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// PointType saves what the way back from a restore needs.
func PointType() *engine.Type {
	return engine.Define(engine.Spec[pointArgs, pointState, pointResults]{
		Name: "etcd_restore_point",
		Doc: "Saves what the playbook undo-restore needs on a host: the files with the member's settings, where its data is, and " +
			"whether it runs. Run it on every reachable host before a restore stops the cluster. The restore must then keep " +
			"the old data as DATA_DIR.before-RUN, and a separate WAL as WAL_DIR.before-RUN. The restore point is a private file and a private " +
			"directory beside the data directory, which the command purge removes. The task fails if an edit could not keep the ACL " +
			"or the SELinux label of a file.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Adapts: true,
		Usual: engine.Usual{Seconds: 0.4}, Aside: []string{"path", "originals"},
		Observe: observePoint, Plan: plans.Preparing("save a restore point", planPoint), Footprint: footprintOfPoint, Apply: applyPoint,
		Settle: settlePoint, Verify: verifyPoint, Advance: advancePoint,
	})
}

type pointArgs struct {
	ClusterID string   `play:"cluster_id,required,nosecret" doc:"The ID of the cluster that will be replaced, as etcd_remains reports it."`
	WALDir    *string  `play:"wal_dir,abspath,nosecret" doc:"The member's WAL directory, as in etcd_data_swap." default:"member/wal in the data directory"`
	Lost      []string `play:"lost" doc:"Names of the hosts that the restore leaves out, because they are permanently lost." default:"none"`
}

type pointResults struct {
	Path      string `play:"path" doc:"The file with the restore point."`
	Originals string `play:"originals" doc:"The directory with copies of the settings files, with all their attributes."`
}

func resultsOfPoint(dataDir, run string) pointResults {
	return pointResults{Path: provenance.PointPath(dataDir, run), Originals: dataDir + ".originals-" + run}
}

type pointState struct {
	IsSaved bool `json:"saved"`

	now provenance.RestorePoint // not recorded in the run journal, because settings may have secrets
}

func observePoint(ctx context.Context, l engine.Look, a pointArgs) (s pointState, err error) {
	l.Host = conn.Remember(l.Host)
	if s.now, err = a.describeHost(ctx, l); err != nil {
		return s, err
	}
	saved, err := provenance.ReadPoint(ctx, l.Host, l.Cluster.DataDir, l.RunID)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	// The phase may begin again. If the old member has run since, its settings may have been corrected.
	runsOldMember := s.now.Running && s.now.DataCluster == saved.DataCluster && s.now.RestoredBy == saved.RestoredBy
	s.IsSaved = !runsOldMember || len(listDiffering(saved.Files, s.now.Files)) == 0
	return s, nil
}

// describeHost reads the part of a restore point that the host knows.
func (a pointArgs) describeHost(ctx context.Context, l engine.Look) (provenance.RestorePoint, error) {
	dir := l.Cluster.DataDir
	p := provenance.RestorePoint{Format: provenance.PointFormat, ClusterID: a.ClusterID, Lost: a.Lost, Data: dir, WALDir: plans.ValueOr(a.WALDir, "")}
	p.Token, p.PeerURLs = l.Cluster.Token, listPeerURLs(l.Cluster, a.Lost)
	member := path.Join(dir, "member")
	found, err := pathstate.StatEach(ctx, l.Host, dir, member, plans.ValueOr(a.WALDir, rawformat.DefaultDirs(dir).WAL))
	if err != nil {
		return p, err
	}
	p.HadData, p.HadWAL = found[0].Exists, found[2].Exists
	if found[0].Mount || found[0].IsLink() {
		p.Data, p.HadData = member, found[1].Exists
	}
	var unit world.HostEvidence
	if _, err := oldhosts.InspectUnit(ctx, &unit, l.Host, l, false); err != nil {
		return p, err
	}
	p.Masked, p.Running = unit.Masked, unit.Running && !unit.Failing
	if p.RestoredBy, err = provenance.FindRestorer(ctx, l.Host, dir); err != nil {
		return p, err
	}
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, l.Cluster.Dropin)
	if err != nil {
		return p, err
	}
	owner, _ := inspect.OwnerOfData(ctx, l.Host, dir, c.Start()) // damaged data must not prevent its restore
	p.DataCluster = owner.Cluster
	p.Files, err = readSettingsFiles(ctx, l, c)
	return p, err
}

func planPoint(p engine.Planning, _ pointArgs, s pointState) (engine.Planned, pointResults) {
	r := resultsOfPoint(p.Cluster.DataDir, p.RunID)
	if s.IsSaved {
		return engine.Planned{Summary: "the restore point is already saved"}, r
	}
	return engine.Planned{Needed: true, Summary: "save the settings, so that the restore can be undone"}, r
}

func footprintOfPoint(_ context.Context, l engine.Look, _ pointArgs, _ pointState) engine.Footprint {
	return plans.OwnerFootprint(provenance.PointPath(l.Cluster.DataDir, l.RunID))
}

func applyPoint(ctx context.Context, h engine.Hands, a pointArgs, s pointState) (pointResults, error) {
	r := resultsOfPoint(h.Cluster.DataDir, h.RunID)
	if s.IsSaved {
		return r, nil
	}
	cluster := survey.Cluster(ctx, h.Look, oldhosts.EndpointsWithout(h.Cluster, a.Lost))
	if m := cluster.OnHost(h.Host.Name()); m != nil && m.Health == world.Healthy {
		s.now.Running, s.now.Serving, s.now.Revision = true, true, m.Revision
		s.now.Version = m.Version
	}
	if err := preserve.SaveAll(ctx, h.Host, r.Originals, pathsOf(s.now.Files)); err != nil {
		return r, err
	}
	for i := range s.now.Files {
		s.now.Files[i].Original = path.Join(r.Originals, strconv.Itoa(i))
	}
	return r, writePrivately(ctx, h.Host, r.Path, s.now)
}

// writePrivately writes a value as JSON, into a file that only its owner can read.
func writePrivately(ctx context.Context, h conn.Host, file string, value any) error {
	content, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return h.WriteFile(ctx, file, conn.TextFile(string(content)+"\n", conn.Attr{Mode: 0o600}))
}

func settlePoint(ctx context.Context, l engine.Look, a pointArgs, _ pointState) (engine.Settlement, pointResults, error) {
	now, err := observePoint(ctx, l, a)
	return plans.Settlement(now.IsSaved, false), resultsOfPoint(l.Cluster.DataDir, l.RunID), err
}

func verifyPoint(ctx context.Context, l engine.Look, _ pointArgs, _ pointResults) error {
	_, err := provenance.ReadPoint(ctx, l.Host, l.Cluster.DataDir, l.RunID)
	return err
}

func advancePoint(host, _ string, _ pointArgs, r pointResults, w *world.World) {
	w.Host(host).MarkUnknown(r.Path)
}
