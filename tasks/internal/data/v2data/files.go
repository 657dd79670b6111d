package v2data

import (
	"bytes"
	"context"
	"errors"
	"path"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// listing has the paths of a member's raft snapshots and WAL files.
type listing struct {
	snapshots, segments       []string
	snapshotsErr, segmentsErr error
}

func listFiles(ctx context.Context, r conn.Reader, dirs rawformat.Dirs) listing {
	snapshots := &conn.Glance{What: conn.ReadDir, Path: dirs.SnapDir()}
	segments := &conn.Glance{What: conn.ReadDir, Path: dirs.WAL}
	conn.LookAt(ctx, r, snapshots, segments)
	pathOf := func(i conn.Info) string { return i.Path }
	return listing{lists.Map(snapshots.Infos, pathOf), lists.Map(segments.Infos, pathOf), snapshots.Err, segments.Err}
}

// snapshotFile is a raft snapshot, TERM-INDEX.snap.
type snapshotFile struct {
	path        string
	term, index uint64
}

func parseSnapshotName(file string) (f snapshotFile, ok bool) {
	name, ok := strings.CutSuffix(path.Base(file), ".snap")
	term, index, both := strings.Cut(name, "-")
	f.path = file
	var errs [2]error
	f.term, errs[0] = strconv.ParseUint(term, 16, 64)
	f.index, errs[1] = strconv.ParseUint(index, 16, 64)
	return f, ok && both && errs[0] == nil && errs[1] == nil
}

// newestSnapshot returns the newest raft snapshot; one without a path if there is none.
func (d listing) newestSnapshot() (newest snapshotFile) {
	for _, name := range d.snapshots {
		if f, ok := parseSnapshotName(name); ok && f.index >= newest.index {
			newest = f
		}
	}
	return newest
}

// requestScript prints what may be v2 requests in the WAL, each from the index of its entry
// to the begin of its path. A request has its method, 0x1a, the length of its path, and the path.
const requestScript = `entry=$(printf '\030.\{1,9\}".\{4,40\}')
LC_ALL=C grep -haoz -e "$entry$(printf 'PUT\032.\{1,2\}/.')" -e "$entry$(printf 'POST\032')" \
-e "$entry$(printf 'DELETE\032')" -e "$entry$(printf 'QGET\032')" -e "$entry$(printf 'SYNC\032')" "$@"`

// loggedKinds says which v2 requests a WAL may have. Other data can look like one.
type loggedKinds struct {
	any   bool // also those with which members until 3.5 write their names and the version of the cluster
	users bool // others, which 3.6 refuses
}

// findRequests searches files of a WAL for v2 requests after an index.
func findRequests(ctx context.Context, r conn.Reader, files []string, after uint64) (found loggedKinds, err error) {
	if len(files) == 0 {
		return found, errors.New("there is no WAL")
	}
	argv := []string{"sh", "-c", requestScript, "sh"}
	for _, f := range files {
		argv = append(argv, "."+f) // a host's root can be a folder of this machine
	}
	result, err := r.Query(ctx, conn.Command{Argv: argv})
	if err != nil {
		return found, err
	}
	if result.ExitCode > 1 || result.Truncated {
		return loggedKinds{true, true}, nil // etcd may just have removed a file
	}
	for text := range bytes.SplitSeq(result.Stdout, []byte{0}) {
		if index, ok := entryIndex(text); ok && index > after {
			found.any = true
			found.users = found.users || !bytes.Contains(text, []byte("PUT\x1a")) || !bytes.HasSuffix(text, []byte(clusterPrefix))
		}
	}
	return found, nil
}

// entryIndex returns the index in the text of an entry: it is between 0x18 and a quotation mark.
func entryIndex(text []byte) (index uint64, ok bool) {
	for i, c := range text {
		if c != 0x18 {
			continue
		}
		if index, n := protowire.ConsumeVarint(text[i+1:]); n > 0 && i+1+n < len(text) && text[i+1+n] == '"' {
			return index, true
		}
	}
	return 0, false
}
