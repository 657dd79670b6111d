package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/plans"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// Fetch reads a backup, to restore it.
func Fetch() *engine.Type {
	return engine.Define(engine.Spec[fetchArgs, fetched, fetchResults]{
		Name: "etcd_backup_fetch",
		Doc: "Reads a backup of the cluster, decrypts and checks it, and keeps the snapshot in etcdplay's state directory on this machine. " +
			"The plan reads it too, so that the run, also when it is resumed, does not download it again. The snapshot has all data of etcd, " +
			"including secrets: its mode is 0600, and it is removed when the run has succeeded.",
		Effect: engine.Read, Where: engine.Controller, Retryable: true, Timeout: 2 * time.Hour, Volatile: true,
		Usual: engine.Usual{Seconds: 1, PerGiB: 15}, Purpose: engine.FetchesBackup,
		Observe: observeFetch, Report: reportFetch, Plan: planFetch,
	})
}

type fetchArgs struct {
	Name  string  `play:"name,required,nosecret" doc:"Which backup: latest, a name from etcdplay backups, or a time in the past such as 2026-12-24T02:00:00Z. The time stands for the newest backup that is not newer, and so does a day such as 2026-12-24, which counts until its end in UTC. An unverified backup can only be chosen by its name."`
	Place *string `play:"place,nosecret" doc:"The name of the backup block in the inventory to read from." default:"all of them"`

	ClusterID     string  `play:"cluster_id,nosecret" doc:"The ID of the live cluster, or the ID in its data, hex; empty if it is not known. Backups with this ID are preferred." default:"the id in the inventory"`
	ServerVersion *string `play:"server_version,nosecret" doc:"The version of etcd that will use the snapshot, such as 3.6. Backups of a later minor version are skipped." default:"any"`
	AllowDoubts   bool    `play:"allow_doubts" doc:"Fetch a backup that is chosen by time even if there are warnings about it. The playbook must then ask the operator to confirm them. Otherwise the task fails, and the backup must be chosen by its name." default:"false"`
}

type fetchResults struct {
	Path     string `play:"path" doc:"The path of the snapshot on this machine."`
	Place    string `play:"place" doc:"The name of the backup destination that has the backup."`
	Name     string `play:"name" doc:"The name of the backup."`
	SHA256   string `play:"sha256" doc:"The SHA-256 of the snapshot."`
	Revision int64  `play:"revision" doc:"The last revision in the snapshot."`
	Taken    string `play:"taken" doc:"When the snapshot was taken, in UTC, such as 2026-12-24T02:15:00Z."`

	Doubts []string `play:"doubts" doc:"Warnings that the backup may not be the right one: it or a newer backup has a different cluster ID, has a wrong time, is empty or much smaller, or is from a later etcd version."`
}

// fetched is a backup whose snapshot is on this machine.
type fetched struct {
	Backup
	Path string `json:"path"`
	// Notes says what the operator has to know about the choice, such as a newer backup that was
	// not tried.
	Notes  []string `json:"notes,omitempty"`
	Doubts []string `json:"doubts,omitempty"`
}

func observeFetch(ctx context.Context, l engine.Look, a fetchArgs) (fetched, error) {
	places, err := a.places(l.Cluster)
	if err != nil {
		return fetched{}, err
	}
	dir, err := openFetchDir(l.StateDir)
	if err != nil {
		return fetched{}, err
	}
	dir.removeOld(time.Now())
	// A run uses what its plan has shown, and not a backup that is newer or better reached since.
	file := dir.choicePath(l.RunID, a)
	f, again := recall(file)
	if again && dir.has(f.Backup) {
		return f, nil
	}
	l.Say("looking for the backup")
	all, missing := List(ctx, l, places, l.Cluster.Name)
	if ctx.Err() != nil {
		return fetched{}, ctx.Err()
	}
	var c choice
	if again { // what the plan has shown
		c, err = chooseNamed(all, f.Name)
		c.notes, c.doubts = f.Notes, f.Doubts
	} else {
		c, err = choose(all, a.Name, a.wanted(l))
	}
	if err != nil {
		return fetched{}, explainChoice(ctx, l, a, places, all, missing, err)
	}
	if again && c.copies[0].Snapshot != f.Snapshot {
		return fetched{}, fmt.Errorf("backup %s in %s differs from the backup in the plan; start a new run", f.Name, c.copies[0].Place)
	}
	if name := c.copies[0].Name; len(c.doubts) > 0 && !a.AllowDoubts && a.Name != name {
		return fetched{}, fmt.Errorf("%s would be backup %s, but %s. Pass the name of the backup that you want; %s lists them", a.Name, name, strings.Join(c.doubts, "; "), advice.Inline("backups"))
	}
	if missing != nil {
		c.notes = append(c.notes, "not searched: "+oneLine(missing))
	}
	f, err = dir.fetch(ctx, l, places, c)
	if err != nil {
		return fetched{}, withOlder(err, all, c.copies[0])
	}
	return f, remember(file, f)
}

func (a fetchArgs) wanted(l engine.Look) wanted {
	return wanted{clusterID: cmp.Or(a.ClusterID, l.Cluster.ID), server: ptr.Or(a.ServerVersion, ""), now: time.Now()}
}

// places returns the places to search.
func (a fetchArgs) places(c engine.Cluster) ([]engine.BackupPlace, error) {
	if len(c.Backups) == 0 {
		return nil, errors.New("the inventory has no backup block, so there is no backup destination to fetch from. " +
			"Add a backup block for the destination, or pass the absolute path of a snapshot")
	}
	if a.Place == nil {
		return c.Backups, nil
	}
	p, err := findPlace(c, *a.Place)
	return []engine.BackupPlace{p}, err
}

// fetch loads the first copy of the chosen backup that is intact.
func (d fetchDir) fetch(ctx context.Context, l engine.Look, places []engine.BackupPlace, c choice) (fetched, error) {
	var errs []error
	for _, b := range c.copies {
		f := fetched{Backup: b, Path: d.path(b), Notes: c.notes, Doubts: c.doubts}
		p := places[slices.IndexFunc(places, func(p engine.BackupPlace) bool { return p.Name == b.Place })]
		if d.has(b) {
			if _, _, err := identitiesFor(p, b); err != nil {
				f.Notes = append(f.Notes, "this is the decrypted copy of an earlier plan. Without it, the backup could not be read: "+oneLine(err))
			}
			return f, nil
		}
		if err := d.checkSpace(b.Snapshot.Size); err != nil {
			return f, err
		}
		l.Say("loading backup %s from %s, %s", b.Name, b.Place, size.Format(b.Object.Size))
		err := Unpack(ctx, l, p, b, f.Path)
		if err == nil {
			for _, err := range errs {
				f.Notes = append(f.Notes, "read from "+b.Place+", since "+oneLine(err))
			}
			return f, nil
		}
		errs = append(errs, fmt.Errorf("backup %s in %s cannot be used: %w", b.Name, b.Place, err))
		if ctx.Err() != nil {
			break
		}
	}
	return fetched{}, errors.Join(errs...)
}

func reportFetch(_ fetchArgs, f fetched) fetchResults {
	return fetchResults{
		Path: f.Path, Place: f.Place, Name: f.Name, SHA256: f.Snapshot.SHA256, Revision: f.Revision,
		Taken: f.Taken.UTC().Format(time.RFC3339), Doubts: append([]string{}, f.Doubts...),
	}
}

func planFetch(p engine.Planning, a fetchArgs, f fetched) (engine.Planned, fetchResults) {
	if !p.Observed {
		return engine.Planned{Summary: "a backup of this cluster"}, fetchResults{}
	}
	planned := engine.Planned{Evidence: true, Summary: f.describe() + ", from " + f.Place}
	plans.AddDetails(&planned, "warning", f.Doubts)
	plans.AddDetails(&planned, "note", f.Notes)
	if a.ClusterID == "" && p.Cluster.ID == "" {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: "the ID of this cluster is not known, so it was not compared with that of the backup"})
	}
	return planned, reportFetch(a, f)
}

// oneLine returns the text of an error, which may join several, in one line.
func oneLine(err error) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(err.Error(), "\n", "; ")), " ")
}

// IsChoice reports whether text can stand for a backup, as the name that etcd_backup_fetch takes does,
// and not for a file.
func IsChoice(text string) bool {
	_, isTime := parseTime(text)
	return text == latest || isTime || engine.IsRunID(text)
}

// FetchSnapshot does what etcd_backup_fetch does. It returns the path of the snapshot, below l.StateDir,
// and what the operator has to know about the choice.
func FetchSnapshot(ctx context.Context, l engine.Look, name string) (path string, b Backup, notes []string, err error) {
	f, err := observeFetch(ctx, l, fetchArgs{Name: name, AllowDoubts: true})
	return f.Path, f.Backup, slices.Concat(f.Doubts, f.Notes), err
}
