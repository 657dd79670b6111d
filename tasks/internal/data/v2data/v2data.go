// Package v2data finds out whether a member or a cluster has keys of etcd's v2 API. These are in the raft snapshots
// and the WAL, and not in the database, so no snapshot of the v3 API has them. The package must not know findings,
// remedies or playbooks.
//
// Read is for one data directory, CountLive for a cluster that serves, and FindLoss for a step that gives up data.
package v2data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Content is what the v2 store of a member would have after its next start. etcd's own entries do not count.
type Content struct {
	Keys int `json:"keys"` // including hidden ones, whose names begin with an underscore; without directories
	// Visible counts the keys and empty directories that etcd lists, and Examples has the first of their names.
	Visible  int      `json:"visible"`
	Examples []string `json:"examples"`
	Users    int      `json:"users"` // and roles
	// Refused reports that the newest raft snapshot, or the WAL after it, has v2 data with which etcd 3.6 does not start.
	Refused bool `json:"refused"`
	// Voters has the IDs of the voters in the newest raft snapshot. Until etcd 3.5, that member list counts.
	Voters map[string]bool `json:"-"`
}

const maxExamples = 5

// MayHave reports whether etcd of this version can serve v2 keys. An unknown version can.
func MayHave(version string) bool {
	return !releases.IsAtLeast(version, "3.6")
}

// ErrNoData is the error of Read for a directory without a member's data.
var ErrNoData = errors.New("there is no data of a member")

const replayVerb = "api2-data"

type replayRequest struct {
	Snapshots string `json:"snapshots"` // the directory of the raft snapshots
	Log       string `json:"log"`
}

type replayAnswer struct {
	Content
	Damage string `json:"damage"` // why a part of the data was not read
}

// Read reads the newest raft snapshot of a member, and the WAL after it. etcd may be running. This program is sent to
// the host only if the WAL may have v2 requests of clients, or the snapshot is large.
// With an error, the Content is what was seen in the readable parts.
func Read(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (Content, error) {
	return readListed(ctx, r, dirs, listFiles(ctx, r, dirs))
}

// mostBriefSegments is how many WAL files, of 64 MB each, readBriefly searches.
const mostBriefSegments = 2

// readBriefly is Read for commands that run often. Beside a long WAL, it reads only the raft snapshot.
func readBriefly(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (Content, error) {
	files := listFiles(ctx, r, dirs)
	newest := files.newestSnapshot()
	if len(rawformat.SelectWALFrom(files.segments, newest.index)) > mostBriefSegments {
		return readSnapshot(ctx, r, newest.path)
	}
	return readListed(ctx, r, dirs, files)
}

func readListed(ctx context.Context, r conn.Reader, dirs rawformat.Dirs, files listing) (Content, error) {
	if errors.Is(files.snapshotsErr, fs.ErrNotExist) && errors.Is(files.segmentsErr, fs.ErrNotExist) {
		return Content{}, ErrNoData
	}
	newest := files.newestSnapshot()
	var logged loggedKinds
	var walErr error
	var searching sync.WaitGroup
	searching.Go(func() {
		logged, walErr = findRequests(ctx, r, rawformat.SelectWALFrom(files.segments, newest.index), newest.index)
	})
	stored, snapshotErr := readSnapshot(ctx, r, newest.path)
	searching.Wait()
	unread := cmp.Or(files.snapshotsErr, files.segmentsErr, walErr)
	if !logged.users && snapshotErr == nil {
		return stored, unread
	}
	tool, err := onhost.Find(ctx, r)
	if err != nil {
		return stored, err
	}
	var replayed replayAnswer
	if err := tool.Ask(ctx, r, replayVerb, replayRequest{Snapshots: dirs.SnapDir(), Log: dirs.WAL}, &replayed); err != nil {
		return stored, err
	}
	replayed.Voters = stored.Voters
	if replayed.Damage != "" {
		return replayed.Content, errors.New(replayed.Damage)
	}
	return replayed.Content, unread
}

// readSnapshot reads a raft snapshot; "" means that there is none.
func readSnapshot(ctx context.Context, r conn.Reader, file string) (Content, error) {
	if file == "" {
		return Content{}, nil
	}
	raw, err := r.ReadFile(ctx, file)
	if err != nil {
		return Content{}, err
	}
	state, _, err := openSnapshot(raw)
	if err != nil {
		return Content{}, fmt.Errorf("%s: %w", file, err)
	}
	tree, err := parseStore(state)
	if err != nil {
		return Content{}, fmt.Errorf("%s: %w", file, err)
	}
	content := tree.describe()
	content.Voters, err = tree.voters()
	return content, err
}

// HasRequests reports whether the WAL after the newest raft snapshot may have any v2 request. Until etcd 3.5, each
// start of a member writes one.
func HasRequests(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) (bool, error) {
	files := listFiles(ctx, r, dirs)
	newest := files.newestSnapshot()
	logged, err := findRequests(ctx, r, rawformat.SelectWALFrom(files.segments, newest.index), newest.index)
	return logged.any, cmp.Or(files.snapshotsErr, files.segmentsErr, err)
}
