package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/data/storedversion"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

func observeCheck(ctx context.Context, l engine.Look, a checkArgs) (f findings, err error) {
	way, err := a.way()
	if err != nil || len(way) == 0 {
		return f, err
	}
	u, err := l.Host.Unit(ctx, l.Cluster.Unit)
	if err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return f, err
	}
	if u.ActiveState != "active" || etcdunit.TraitsOf(l.Cluster.Unit).IsManaged {
		if managed, err := f.findManager(ctx, l.Host); err != nil || managed {
			return f, err
		}
	}
	start, err := etcdunit.ReadUnmasked(ctx, l.Host, u, l.Cluster.Unit)
	if err != nil {
		return f, err
	}
	data, err := storedversion.ObserveData(ctx, l.Host, start, l.Cluster.DataDir)
	if err != nil {
		return f, err
	}
	if data.Proxy {
		f.addProblem("etcd would not start again, since %s has the directory proxy of a v2 proxy beside the data of the member. Move it away", data.Data)
	}
	var space findings
	var spaceErr error
	var both sync.WaitGroup
	both.Go(func() { spaceErr = space.findSpace(ctx, l.Host, data) })
	err = f.findData(ctx, l, a, start, data, way)
	both.Wait()
	f.findSettings(start, releasesOf(way)) // after the data that a setting may be needed to remove
	f.Problems = append(f.Problems, space.Problems...)
	return f, errors.Join(err, spaceErr)
}

const (
	firstRepaired    = "3.5.26" // it repairs the members in its database
	firstV3Store     = "3.6"    // it has its members from there
	firstWithoutAPI2 = "3.7"    // it cannot read requests of the v2 API at all
	firstTolerant    = "3.7.4"  // it skips those that etcd 3.5 wrote by itself
)

func repairsMembers(v string) bool {
	return releases.IsAtLeast(v, firstRepaired) && releases.IsBefore(v, firstV3Store)
}

func refusesOldRequests(v string) bool {
	return releases.IsAtLeast(v, firstWithoutAPI2) && releases.IsBefore(v, firstTolerant)
}

// commitInterval is how long etcd collects changes before it writes them to the database, by
// default.
const commitInterval = 100 * time.Millisecond

// findData reads what the member has stored.
func (f *findings) findData(ctx context.Context, l engine.Look, a checkArgs, start etcdunit.Start, data storedversion.DataDir, way []string) error {
	db, err := storedversion.ReadDatabase(ctx, l.Host, data.Database())
	if err == nil && !listsAll(db, a.Members) {
		// etcd writes what has just changed a moment later.
		if !engine.Sleep(ctx, 3*commitInterval) {
			return ctx.Err()
		}
		db, err = storedversion.ReadDatabase(ctx, l.Host, data.Database())
	}
	if err != nil {
		return err
	}
	if f.Downgrade = db.DowngradeTo; f.Downgrade != "" {
		f.addProblem("a downgrade to %s is under way. Finish it, or cancel it with etcdctl downgrade cancel", db.DowngradeTo)
	}
	if db.StorageVersion != "" && !releases.IsAtLeast(way[0], db.StorageVersion) {
		f.addProblem("the data in %s has the storage version %s, which etcd %s cannot read. Name a later version", data.Data, db.StorageVersion, way[0])
	}
	if db.Authenticates && db.StorageVersion == "" {
		if err := f.warnOfPasswords(ctx, l.Host, start, way); err != nil {
			return err
		}
	}
	last := way[len(way)-1]
	switch runsV3Store := db.StorageVersion != "" || releases.IsAtLeast(way[0], firstWithoutAPI2); {
	case releases.IsBefore(last, firstV3Store):
		return nil
	case runsV3Store && slices.ContainsFunc(way, refusesOldRequests):
		return f.findOldRequests(ctx, l.Host, data)
	case runsV3Store:
		return nil
	}
	store, err := v2data.Read(ctx, l.Host, data.Dirs)
	if err != nil {
		return err
	}
	f.judgeAPI2(store, data)
	f.findMembers(a.Member, a.Members, db, store.Voters, slices.ContainsFunc(way, repairsMembers))
	return nil
}

// warnOfPasswords is for a member with authentication that goes from 3.4 to 3.5.
func (f *findings) warnOfPasswords(ctx context.Context, r conn.Reader, start etcdunit.Start, way []string) error {
	installed, _, err := start.Version(ctx, r, nil)
	for _, t := range releases.Traps() {
		if t.Code == "passwords-emptied" && releases.Minor(installed) == "3.4" && slices.Contains(releasesOf(way), t.Step) {
			f.Warnings = append(f.Warnings, "Authentication is on. "+t.What+" "+t.Cure)
		}
	}
	return err
}

// findOldRequests looks for a v2 request after the newest raft snapshot, on which etcd 3.7.0 to 3.7.3 fail to start.
// Until 3.5, each start of a member writes one.
func (f *findings) findOldRequests(ctx context.Context, r conn.Reader, data storedversion.DataDir) error {
	hasRequests, err := v2data.HasRequests(ctx, r, data.Dirs)
	if hasRequests {
		f.ClearLog = true
		f.addNote("etcd 3.7 would not start, since the WAL in %s still has entries that etcd 3.5 wrote. A new raft snapshot fixes this", data.Data)
	}
	return err
}

// judgeAPI2 says what has to be done about data of API 2, which 3.6 refuses.
func (f *findings) judgeAPI2(store v2data.Content, data storedversion.DataDir) {
	if store.Visible > 0 {
		names := strings.Join(store.Examples, ", ")
		if more := store.Visible - len(store.Examples); more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		f.addProblem("etcd 3.6 would not start, since %s has v2 API keys: %s. If clients still need them, move them to the v3 API first. "+
			"Then delete them with ETCDCTL_API=2 etcdctl rm --recursive, for which etcd has to run with --enable-v2", data.Data, names)
	}
	if store.Visible == 0 && store.Keys > 0 {
		f.addProblem("etcd 3.6 would drop %s in %s, which etcdctl does not list because a part of the name begins with an underscore. "+
			"Move what clients still need to the v3 API, and delete the rest with ETCDCTL_API=2 etcdctl rm --recursive", prose.Count(store.Keys, "hidden v2 key"), data.Data)
	}
	if store.Users > 0 {
		f.addProblem("etcd 3.6 would not start, since %s has v2 API users or roles. "+
			"Remove them with ETCDCTL_API=2 etcdctl, for which etcd has to run with --enable-v2", data.Data)
	}
	if store.Refused && store.Visible == 0 && store.Users == 0 {
		f.addNote("etcd 3.6 would not start, since %s still has v2 API requests in its WAL. A new raft snapshot fixes this", data.Data)
	}
	f.ClearLog = f.ClearLog || store.Refused
}

// way is the path as versions.
func (a checkArgs) way() (way []string, err error) {
	for _, text := range a.Path {
		if releases.Minor(text) == "" {
			return nil, &engine.ArgError{Arg: "path", Text: fmt.Sprintf("%q is not a version; write it like 3.6.16", text)}
		}
		way = append(way, strings.TrimPrefix(text, "v"))
	}
	return way, nil
}

// releasesOf returns the minor releases of versions, in order.
func releasesOf(way []string) (minors []string) {
	for _, v := range way {
		minors = lists.AppendNew(minors, releases.Minor(v))
	}
	return minors
}
