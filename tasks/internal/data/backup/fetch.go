package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

type FetchArgs struct {
	Name  string  `play:"name,nosecret" doc:"Which backup: latest, a name from etcdplay backups, or a time in the past such as 2026-12-24T02:00:00Z. The time stands for the newest backup that is not newer, and so does a day such as 2026-12-24, which counts until its end in UTC. An unverified backup can only be chosen by its name." default:"none; give either name or at"`
	At    string  `play:"at,nosecret" doc:"Which moment of a continuous backup: latest for the last recorded revision, a revision, or a time with its zone such as 2026-12-24T14:05:00Z. The time stands for the last revision that the recorder had got by then." default:"none"`
	Place *string `play:"place,nosecret" doc:"The name of the backup block in the inventory to read from." default:"all of them"`

	ClusterID     string  `play:"cluster_id,nosecret" doc:"The ID of the live cluster, or the ID in its data, hex; empty if it is not known. Backups with this ID are preferred." default:"the id in the inventory"`
	ServerVersion *string `play:"server_version,nosecret" doc:"The version of etcd that will use the snapshot, such as 3.6. Backups of a later minor version are skipped." default:"any"`
	AllowDoubts   bool    `play:"allow_doubts" doc:"Fetch a backup that is chosen by time, or a moment, even if there are warnings about it. The playbook must then ask the operator to confirm them. Otherwise the task fails, and the backup must be chosen by its name." default:"false"`
}

// Fetched is a backup whose snapshot is on this machine.
type Fetched struct {
	Backup
	Path string `json:"path"`
	// Built is set if the snapshot at Path is not the backup's, but was built from it.
	Built *built `json:"built,omitempty"`
	// Notes says what the operator has to know about the choice, such as a newer backup that was
	// not tried.
	Notes  []string `json:"notes,omitempty"`
	Doubts []string `json:"doubts,omitempty"`
}

// asName returns what is asked for as FetchSource takes it.
func (a FetchArgs) asName() string {
	if a.At != "" {
		return sourcename.MomentPrefix + a.At
	}
	return a.Name
}

func FetchBelow(ctx context.Context, l engine.Look, a FetchArgs, parent string) (Fetched, error) {
	places, err := a.places(l.Cluster)
	if err != nil {
		return Fetched{}, err
	}
	dir, err := OpenFetchDir(parent)
	if err != nil {
		return Fetched{}, err
	}
	if err := fetchdir.Hold(l.Kept, dir.choicePath(l.RunID, a)); err != nil {
		return Fetched{}, err
	}
	// A run uses what its plan has shown, and not a backup that is newer or better reached since.
	file := dir.choicePath(l.RunID, a)
	f, again := recall(file)
	if again && dir.hasFetched(ctx, l, f) {
		return f, nil
	}
	l.Say("looking for the backup")
	s := listSources(ctx, l, a, dir, places)
	switch {
	case ctx.Err() != nil:
		return Fetched{}, ctx.Err()
	case again && f.Built != nil:
		f, err = s.buildAgain(ctx, f)
	case again:
		f, err = s.fetchAgain(ctx, f)
	case a.At != "":
		f, err = s.fetchMoment(ctx)
	default:
		f, err = s.fetchNamed(ctx)
	}
	if err != nil {
		return Fetched{}, err
	}
	return f, remember(file, f)
}

// fetchSources is what one fetch chooses from.
type fetchSources struct {
	holdings
	look   engine.Look
	args   FetchArgs
	dir    fetchDir
	places []engine.BackupPlace
	copies []SegmentCopy
	// Why the backups, and the segments, of some places are not known.
	unlisted, unlistedSegments error
}

func listSources(ctx context.Context, l engine.Look, a FetchArgs, dir fetchDir, places []engine.BackupPlace) fetchSources {
	s := fetchSources{look: l, args: a, dir: dir, places: places}
	var all []Backup
	var listing sync.WaitGroup // so a place that does not answer is waited for only once
	listing.Go(func() { all, s.unlisted = List(ctx, l, places, l.Cluster.Name) })
	listing.Go(func() { s.copies, s.unlistedSegments = listCopies(ctx, l, places) })
	listing.Wait()
	names := lists.Map(s.copies, func(c SegmentCopy) segment.Name { return c.Name })
	s.holdings = newHoldings(a.wanted(l), all, names, spellMoment(l))
	return s
}

func (s fetchSources) fetchNamed(ctx context.Context) (Fetched, error) {
	a := s.args
	c, err := Choose(s.backups, a.Name, s.Wanted)
	if err != nil {
		return Fetched{}, s.explain(ctx, err)
	}
	if name := c.Copies[0].Name; len(c.Doubts) > 0 && !a.AllowDoubts && a.Name != name {
		return Fetched{}, fmt.Errorf("%s would be backup %s, but %s. Pass the name of the backup that you want; %s lists them", a.Name, name, strings.Join(c.Doubts, "; "), advice.Inline("backups"))
	}
	if note := s.noteRecorded(c.Copies[0]); note != "" {
		c.notes = append(c.notes, note)
	}
	if s.unlisted != nil {
		c.notes = append(c.notes, "not searched: "+OneLine(s.unlisted))
	}
	return s.fetchChosen(ctx, c)
}

// fetchAgain loads the backup that a plan has shown.
func (s fetchSources) fetchAgain(ctx context.Context, planned Fetched) (Fetched, error) {
	c, err := chooseNamed(s.backups, planned.Name)
	if err != nil {
		return Fetched{}, s.explain(ctx, err)
	}
	if c.Copies[0].Snapshot != planned.Snapshot {
		return Fetched{}, fmt.Errorf("backup %s in %s differs from the backup in the plan; start a new run", planned.Name, c.Copies[0].Place)
	}
	c.notes, c.Doubts = planned.Notes, planned.Doubts
	return s.fetchChosen(ctx, c)
}

func (s fetchSources) fetchChosen(ctx context.Context, c choice) (Fetched, error) {
	f, err := s.dir.fetch(ctx, s.look, s.places, c)
	if err != nil {
		return Fetched{}, withOlder(err, s.backups, c.Copies[0])
	}
	return f, nil
}

func (s fetchSources) explain(ctx context.Context, err error) error {
	return explainChoice(ctx, s.look, s.args, s.places, s.backups, s.unlisted, err)
}

func (a FetchArgs) wanted(l engine.Look) Wanted {
	return Wanted{clusterID: cmp.Or(a.ClusterID, l.Cluster.ID), server: plans.ValueOr(a.ServerVersion, ""), Now: time.Now()}
}

// places returns the places to search.
func (a FetchArgs) places(c engine.Cluster) ([]engine.BackupPlace, error) {
	if len(c.Backups) == 0 {
		return nil, errors.New("the inventory has no backup block, so there is no backup destination to fetch from. " +
			"Add a backup block for the destination, or pass the absolute path of a snapshot")
	}
	if a.Place == nil {
		return c.Backups, nil
	}
	p, err := FindPlace(c, *a.Place)
	return []engine.BackupPlace{p}, err
}

// fetch loads the first copy of the chosen backup that is intact.
func (d fetchDir) fetch(ctx context.Context, l engine.Look, places []engine.BackupPlace, c choice) (Fetched, error) {
	var errs []error
	for _, b := range c.Copies {
		f := Fetched{Backup: b, Path: d.path(b), Notes: c.notes, Doubts: c.Doubts}
		p := places[slices.IndexFunc(places, func(p engine.BackupPlace) bool { return p.Name == b.Place })]
		if err := fetchdir.Hold(l.Kept, f.Path); err != nil {
			return f, err
		}
		if _, _, err := identitiesFor(p, b); err == nil && d.has(ctx, l, b) {
			return f, nil
		}
		if err := d.CheckSpace(l, b.Snapshot.Size); err != nil {
			return f, err
		}
		l.Say("loading backup %s from %s, %s", b.Name, b.Place, size.Format(b.Object.Size))
		err := Unpack(ctx, l, p, b, f.Path)
		if err == nil {
			for _, err := range errs {
				f.Notes = append(f.Notes, "read from "+b.Place+", since "+OneLine(err))
			}
			return f, nil
		}
		errs = append(errs, fmt.Errorf("backup %s in %s cannot be used: %w", b.Name, b.Place, err))
		if ctx.Err() != nil {
			break
		}
	}
	return Fetched{}, errors.Join(errs...)
}

// AsSnapshot returns the backup, with what a snapshot that was built from it has instead.
func (f Fetched) AsSnapshot() Backup {
	b := f.Backup
	if f.Built != nil {
		b.Snapshot, b.TotalKeys = f.Built.Snapshot, f.Built.Keys
		b.Revision, b.Taken = f.Built.Revision, f.Built.Time
	}
	return b
}

// FindTestedRelease returns the minor version of the etcd that has run with the snapshot at Path; "" if none has.
func (f Fetched) FindTestedRelease() string {
	if f.Trial == nil || f.Built != nil {
		return ""
	}
	return releases.Minor(f.Trial.Etcd)
}

// OneLine returns the text of an error, which may join several, in one line.
func OneLine(err error) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(err.Error(), "\n", "; ")), " ")
}

// IsChoice reports whether text can stand for a backup, as the name that etcd_backup_fetch takes does,
// and not for a file. So does at:MOMENT, with what that task takes as at.
func IsChoice(text string) bool {
	if form, _, at := sourcename.Split(text); form == sourcename.Moment {
		_, err := ParseMoment(at)
		return err == nil
	}
	_, isTime := parseTime(text)
	return text == Latest || isTime || engine.IsRunID(text)
}

// FetchedSource is a snapshot on this machine, made from a backup or a recording.
type FetchedSource struct {
	Path string // stays until Look.Kept is closed and Tidy is called
	// Backup is, for the name at:MOMENT, the backup that the snapshot was built from, but with the Snapshot, TotalKeys,
	// Revision and Taken of that moment.
	Backup Backup
	Notes  []string // what the operator has to know about the choice
	// Mismatch is the note for a moment whose keys do not have the recorded hash; else "". Such keys must not be written
	// to a cluster without the operator's confirmation.
	Mismatch string
	At       string // the value of at that chooses the same moment again
}

// FetchSource does what etcd_backup_fetch does, with the snapshot below dir. l.StateDir is only searched for segments that wait.
func FetchSource(ctx context.Context, l engine.Look, name, dir string) (FetchedSource, error) {
	a := FetchArgs{Name: name, AllowDoubts: true}
	if form, _, at := sourcename.Split(name); form == sourcename.Moment {
		a.Name, a.At = "", at
	}
	f, err := FetchBelow(ctx, l, a, dir)
	s := FetchedSource{Path: f.Path, Backup: f.AsSnapshot(), Notes: slices.Concat(f.Doubts, f.Notes)}
	if f.Built != nil {
		s.Notes = append(s.Notes, "built from backup "+f.Name+"; "+f.Built.describeProof())
		s.Mismatch, s.At = f.Built.Mismatch, f.Built.At
	}
	return s, err
}
