package storedversion

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Database is what the database of a member says about its cluster.
type Database struct {
	Members        map[string]storedMember // by ID
	Removed        map[string]bool         // the IDs of removed members
	StorageVersion string                  // such as 3.6.0; "" before 3.6
	DowngradeTo    string                  // the target of a downgrade under way, such as 3.5.0; "" if there is none
	Authenticates  bool
}

type storedMember struct {
	Name      string // "" if it has not started yet
	IsLearner bool
}

// ReadDatabase reads the database of a member that may be running. etcd then has it locked, so
// that bbolt cannot open it, and only the few pages that are needed are read.
func ReadDatabase(ctx context.Context, r conn.Reader, file string) (Database, error) {
	buckets, err := readBuckets(hostFile{ctx, r, file}, "members", "members_removed", "meta/storageVersion", "cluster/downgrade", "auth/authEnabled")
	if err != nil {
		return Database{}, fmt.Errorf("%s: %w", file, err)
	}
	d := Database{Members: map[string]storedMember{}, Removed: map[string]bool{}, StorageVersion: string(buckets["meta"]["storageVersion"])}
	d.Authenticates = string(buckets["auth"]["authEnabled"]) == "\x01"
	for id, text := range buckets["members"] {
		var m storedMember
		if err := json.Unmarshal(text, &m); err != nil {
			return d, fmt.Errorf("%s: member %s: %w", file, id, err)
		}
		d.Members[id] = m
	}
	for id := range buckets["members_removed"] {
		d.Removed[id] = true
	}
	if text := buckets["cluster"]["downgrade"]; text != nil {
		var down struct {
			Target  string `json:"target-version"`
			Enabled bool   `json:"enabled"`
		}
		if err := json.Unmarshal(text, &down); err != nil {
			return d, fmt.Errorf("%s: downgrade: %w", file, err)
		}
		if down.Enabled {
			d.DowngradeTo = down.Target
		}
	}
	return d, nil
}

// hostFile reads ranges of a file on a host.
type hostFile struct {
	ctx  context.Context
	r    conn.Reader
	path string
}

func (f hostFile) ReadAt(p []byte, offset int64) (int, error) {
	argv := []string{"/bin/sh", "-c", "exec " + hostshell.PrintRange, "sh", f.path, fmt.Sprint(offset), fmt.Sprint("count=", len(p))}
	r, err := f.r.Query(f.ctx, conn.Command{Argv: argv})
	switch {
	case err != nil:
		return 0, err
	case r.ExitCode != 0:
		return 0, fmt.Errorf("dd: %s", strings.TrimSpace(string(r.Stderr)))
	}
	n := copy(p, r.Stdout)
	if n < len(p) {
		return n, io.ErrUnexpectedEOF
	}
	return n, nil
}

// contents is the keys and values of some buckets, by the names of the buckets.
type contents map[string]map[string][]byte

// readBuckets reads small buckets, or BUCKET/KEY, of a bbolt database that is being written. A commit writes
// changed pages to places that the commit before it does not use, and then a meta page. So
// what was read is right if no commit came meanwhile. If one did, pages may have been written
// anew, and it is read again, until nothing was committed or the same was read twice.
func readBuckets(file io.ReaderAt, names ...string) (contents, error) {
	var last contents
	var err error
	for range 20 {
		var before, after rawformat.Tree
		if before, err = rawformat.OpenTree(file, conn.MaxOutput); err != nil {
			return nil, err
		}
		var read contents
		if read, err = readContents(before, names); err != nil && !errors.Is(err, rawformat.ErrMoved) {
			return nil, err
		}
		if after, err = rawformat.OpenTree(file, conn.MaxOutput); err != nil {
			return nil, err
		}
		switch {
		case read == nil && before.Commit == after.Commit:
			return nil, errors.New("the database is damaged")
		case read != nil && (before.Commit == after.Commit || reflect.DeepEqual(read, last)):
			return read, nil
		}
		last = read
	}
	return nil, rawformat.ErrMoved
}

// readContents returns the contents of buckets. A missing bucket is empty.
func readContents(t rawformat.Tree, names []string) (contents, error) {
	buckets, err := t.ReadBuckets()
	all := contents{}
	for _, name := range names {
		if name, only, one := strings.Cut(name, "/"); err == nil && buckets[name] != nil {
			all[name] = map[string][]byte{}
			err = t.Visit(buckets[name], func(key, value []byte) bool {
				if !one || string(key) == only {
					all[name][string(key)] = value
				}
				return true
			})
		}
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}
