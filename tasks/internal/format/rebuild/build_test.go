package rebuild

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

func encodePut(name string, value []byte, created, revision, version int64) []byte {
	kv := &mvccpb.KeyValue{Key: []byte(name), Value: value, CreateRevision: created, ModRevision: revision, Version: version}
	row, _ := proto.Marshal(kv) // it has no field that could be invalid
	return row
}

// recordEvent returns the records of a revision with one event.
func recordEvent(revision int64, kind segment.Kind, body []byte) []byte {
	return segment.AppendRecord(segment.AppendNumbers(nil, segment.RevisionKind, segment.Revision{Number: revision}), kind, body)
}

// writeBackup writes a database in which revision 2 has created the key a.
func writeBackup(t *testing.T, path string) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	must(t, db.Update(func(tx *bbolt.Tx) error {
		keys, err := tx.CreateBucket(keyBucket)
		must(t, err)
		_, err = tx.CreateBucket(metaBucket)
		must(t, err)
		return keys.Put(dbrows.AppendRowName(nil, 2, 0), encodePut("a", nil, 2, 2, 1))
	}))
	must(t, db.Close())
}

func TestBuildRefuses(t *testing.T) {
	put := func(created, revision, version int64) []byte {
		return recordEvent(revision, segment.PutKind, encodePut("a", nil, created, revision, version))
	}
	for name, c := range map[string]struct {
		records    [][]byte
		code, text string
	}{
		"another overlap":    {[][]byte{put(1, 2, 2), put(2, 3, 2), put(2, 4, 3)}, CodeOtherHistory, "different changes at revision 2"},
		"a skipped version":  {[][]byte{put(2, 3, 2), put(2, 4, 4)}, CodeOtherHistory, "change of a at revision 4"},
		"a second creation":  {[][]byte{put(3, 3, 1), put(3, 4, 2)}, CodeOtherHistory, "change of a at revision 3"},
		"deleting nothing":   {[][]byte{put(2, 3, 2), recordEvent(4, segment.DeletionKind, []byte("b"))}, CodeOtherHistory, "change of b"},
		"a skipped revision": {[][]byte{put(2, 4, 2)}, CodeRecords, "from revision 2 to 4"},
		"an early end":       {[][]byte{put(2, 3, 2)}, CodeRecords, "end at revision 3"},
		"half a record":      {[][]byte{put(2, 3, 2), put(2, 4, 3)[:40]}, CodeRecords, "cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			q := Request{Snapshot: filepath.Join(dir, "backup"), Records: filepath.Join(dir, "records"), Revision: 4, To: filepath.Join(dir, "built")}
			writeBackup(t, q.Snapshot)
			w := segment.NewWriter()
			for _, records := range c.records {
				w.Add(records)
			}
			must(t, os.WriteFile(q.Records, w.Finish(), 0o600))
			_, err := Build(t.Context(), "", q)
			if got, ok := errors.AsType[*onhost.Error](err); !ok || got.Code != c.code || !strings.Contains(got.Text, c.text) {
				t.Errorf("got %v, want %s with %q", err, c.code, c.text)
			}
			if left, _ := filepath.Glob(q.To + "*"); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}
