//go:build !companion

package memberdata

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// ReadUsage reads every entry of a member's WAL, also those before its raft snapshots. The revision alone would
// not show whether clients have written: changes of users, roles and leases do not raise it. etcd may be running.
func ReadUsage(_ context.Context, root onhost.Root, q Request) (u Usage, err error) {
	member, walDir := q.paths(root)
	// The database comes first, so that the WAL has every entry that it includes.
	if db := ReadOutline(filepath.Join(member, "snap", "db")); db != nil {
		u.Revision = db.Revision
	}
	if err := u.readWAL(walDir); err != nil {
		u.Unknown = err.Error()
	}
	return u, nil
}

func (u *Usage) readWAL(dir string) error {
	segments, err := listSegments(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, wal.ErrFileNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	u.HasWAL = true
	w, err := openSegments(segments)
	if err != nil {
		return err
	}
	defer w.close()
	for i, s := range w.segments {
		if s.sequence != uint64(i) {
			return fmt.Errorf("the WAL segments before %s are gone", filepath.Base(s.path))
		}
	}
	return u.decode(w)
}

// decode counts the entries.
func (u *Usage) decode(w *walReader) error {
	hasBeginning := false
	err := w.walk(wal.NewDecoder(w.rewind()...), func(r *walpb.Record) error {
		switch r.GetType() {
		case wal.MetadataType:
			hasBeginning = hasBeginning || w.current == 0
		case wal.EntryType:
			var e raftpb.Entry
			if err := proto.Unmarshal(r.Data, &e); err != nil {
				return err
			}
			u.End.Term, u.End.Index = e.GetTerm(), e.GetIndex()
			if e.GetType() == raftpb.EntryNormal {
				u.count(e.GetData())
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("the WAL is damaged: %w", err)
	case !hasBeginning:
		return errors.New("the first WAL segment is empty")
	}
	return nil
}

// count adds the request of one entry.
func (u *Usage) count(data []byte) {
	u.HadLeader = true // a restore writes only changes of the members
	switch classifyEntry(data) {
	case otherEntry:
		u.ClientURLs = lists.AppendNew(u.ClientURLs, findPublishedURLs(data)...)
	case revocation:
		u.Revocations++
	default:
		u.Writes++
	}
}

// findPublishedURLs returns the client URLs that a member publishes with an entry, if it does.
func findPublishedURLs(data []byte) []string {
	if isInternalV2Request(data) {
		const valueField = 4
		var member struct{ ClientURLs []string }
		_ = json.Unmarshal(dbcheck.FieldOf(data, valueField), &member) // most such requests publish no member
		return member.ClientURLs
	}
	const attributesField = 1301 // of InternalRaftRequest
	var r membershippb.ClusterMemberAttrSetRequest
	_ = proto.Unmarshal(dbcheck.FieldOf(data, attributesField), &r) // classifyEntry has found it valid
	return r.GetMemberAttributes().GetClientUrls()
}

// isInternalV2Request reports whether an entry is one of those in which etcd up to 3.5 uses the v2 API for its
// health checks, and for its own state below /0.
func isInternalV2Request(data []byte) bool {
	const methodField, pathField = 2, 3
	method := string(dbcheck.FieldOf(data, methodField))
	return method == "QGET" || method == "SYNC" || bytes.HasPrefix(dbcheck.FieldOf(data, pathField), []byte("/0/"))
}
