package play_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/play"
	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

// year is a site whose nights pass on the simulated clock of a synctest bubble. Runs, journals, the place and
// all that removes something are real. Only the snapshots are not of an etcd.
type year struct {
	*testing.T
	config          play.Config
	inventory       string
	place, host     string // folders
	clusterID       string
	failsToSnapshot bool
}

type sampleArgs struct {
	Path string `play:"path,required"`
}

type sampleResults struct {
	Path string `play:"path"`
	Size int64  `play:"size"`
}

// sampleType stands for etcd_snapshot_save and etcd_snapshot_trial.
func (y *year) sampleType() *engine.Type {
	return engine.Define(engine.Spec[sampleArgs, struct{}, sampleResults]{
		Name: "sample", Doc: "Writes a snapshot with its records.", Effect: engine.Change, Where: engine.Either, Independent: true, Aside: tasks.Find("etcd_snapshot_save").Aside,
		Observe: func(context.Context, engine.Look, sampleArgs) (struct{}, error) { return struct{}{}, nil },
		Plan: func(engine.Planning, sampleArgs, struct{}) (engine.Planned, sampleResults) {
			return engine.Planned{Needed: true, Summary: "a snapshot", Unknown: []string{"path", "size"}}, sampleResults{}
		},
		Apply: func(_ context.Context, _ engine.Hands, a sampleArgs, _ struct{}) (sampleResults, error) {
			data := make([]byte, 10_000)
			err := os.WriteFile(a.Path, data, 0o600)
			if y.failsToSnapshot {
				return sampleResults{}, engine.Definite(errors.New("the member has gone"))
			}
			contents := snapshot.Contents{Size: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data)), Revision: 7, TotalKeys: 7}
			for ending, record := range map[string]any{
				".json":       snapshot.Record{Format: 1, ClusterID: y.clusterID, TakenAt: time.Now(), Contents: contents},
				".trial.json": snapshot.TrialRecord{Format: 1, SHA256: contents.SHA256},
			} {
				text, unwritable := json.Marshal(record)
				err = errors.Join(err, unwritable, os.WriteFile(a.Path+ending, text, 0o600))
			}
			return sampleResults{Path: a.Path, Size: contents.Size}, err
		},
	})
}

// run runs a playbook of testdata/year.
func (y *year) run(playbook string, vars ...string) error {
	op, err := play.Open(y.config, play.Request{Playbook: "testdata/year/" + playbook + ".hcl", Inventory: y.inventory, Vars: vars})
	must(y.T, err)
	defer op.Close()
	plan, err := op.Plan(y.Context())
	must(y.T, err)
	_, err = op.Run(y.Context(), plan)
	return err
}

// recordFleet leaves what a fleet run of backups leaves.
func (y *year) recordFleet(id string) {
	f, err := fleet.Create(y.config.StateDir, &fleet.Fleet{ID: id, Clusters: []fleet.Cluster{{Name: "example", State: fleet.OK}}})
	must(y.T, err)
	f.Close()
	write(y.T, filepath.Join(fleet.Folder(y.config.StateDir, id), "example.log"), "Done.")
	retention.MarkFleet(y.config.StateDir, id, time.Now())
}

// purge does what etcdplay purge --older-than 30d does on a healthy cluster.
func (y *year) purge() {
	connect := func(_ context.Context, name string) (conn.Host, error) { return local.Dial(name) }
	p, err := retention.ReadPurge(y.config.StateDir, y.config.Types, time.Now().AddDate(0, 0, -30))
	must(y.T, err)
	for _, cluster := range p.Clusters {
		retention.Look(y.Context(), cluster, connect)
		for _, r := range cluster {
			for _, l := range r.Left {
				if p.IsOld(r) && l.Fate == retention.Spare {
					must(y.T, l.Remove(y.Context(), connect))
				}
			}
		}
	}
	_, _, err = p.RemoveRecords()
	must(y.T, err)
}

// usage is how much a folder has.
type usage struct{ files, bytes int64 }

func measure(t *testing.T, dir string) (u usage) {
	must(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if u.files++; err == nil && info.Mode().IsRegular() {
			u.bytes += info.Size()
		}
		return err
	}))
	return u
}

// TestYear makes a backup in each of 365 nights, and leaves a snapshot on a host every 10 days, as an upgrade
// does. One night fails, and the cluster is restored once. The operator purges after 45 nights and at the end
// only, so the nights in between show what goes by itself. Without ETCDPLAY_LARGE=1 it ends after 65 nights.
func TestYear(t *testing.T) {
	conntest.SkipSlow(t, "makes many runs")
	nights := 65
	if os.Getenv("ETCDPLAY_LARGE") == "1" {
		nights = 365
	}
	dir := t.TempDir()
	y := &year{inventory: dir + "/inventory.hcl", place: dir + "/place", host: dir + "/host", clusterID: "c1"}
	y.config = play.Config{StateDir: dir + "/state", Types: []*engine.Type{y.sampleType()}}
	must(t, os.Mkdir(y.host, 0o700))
	write(t, y.inventory, read(t, "testdata/inventory.hcl")+fmt.Sprintf("backup \"nas\" {\n directory = %q\n keep = { daily = 7, weekly = 3, monthly = 0 }\n}\n", y.place))
	today := time.Now() // files get the real time
	synctest.Test(t, func(t *testing.T) {
		y.T = t
		time.Sleep(time.Until(today.Truncate(24 * time.Hour).Add(26 * time.Hour)))
		var failed string
		var before map[string]usage
		for night := 1; night <= nights; night++ {
			y.failsToSnapshot = night == 5
			if err := y.run("backup"); y.failsToSnapshot {
				last, err := runs.OpenRun(y.config.StateDir, "")
				must(t, err)
				failed = last.Identity.ID
			} else {
				must(t, err)
			}
			y.recordFleet(time.Now().UTC().Format(engine.IDTime) + "-0001")
			if night%10 == 0 {
				time.Sleep(time.Second)
				must(t, y.run("upgrade", "dir="+y.host))
			}
			all, err := runs.RunsNamed(y.config.StateDir, "", 0)
			must(t, err)
			if most := retention.Days + 3 + night/10; len(all) > most {
				t.Fatalf("night %d: there are %d runs, want at most %d", night, len(all), most)
			}
			switch night {
			case 10:
				y.clusterID = "c2"
			case 15:
				must(t, y.run("prune", "cluster_id=c2", "earlier=c1"))
			case 45, nights:
				y.purge()
				now := map[string]usage{}
				for _, dir := range []string{y.config.StateDir, y.host, y.place} {
					now[dir] = measure(t, dir)
					t.Logf("night %d: %s has %+v", night, filepath.Base(dir), now[dir])
					// The calendar decides whether a backup counts for a day and a week at once.
					if was, then := before[dir], before != nil; then && (now[dir].files > was.files+2 || now[dir].bytes > was.bytes*5/4) {
						t.Errorf("%s has grown from %+v to %+v", filepath.Base(dir), was, now[dir])
					}
				}
				before = now
			}
			time.Sleep(24 * time.Hour)
		}
		if r, err := runs.OpenRun(y.config.StateDir, failed); err != nil || r.State != runs.RunFailed {
			t.Errorf("the open run: got %v, want it to stay", err)
		}
		if left, _ := filepath.Glob(y.host + "/*.db"); len(left) != 3 {
			t.Errorf("the host has %q, want those of the last 30 days", left)
		}
		if backups, _ := filepath.Glob(y.place + "/example/*.json"); len(backups) < 8 || len(backups) > 9 {
			t.Errorf("the place has %q, want 7 days and 3 weeks", backups)
		}
	})
}
