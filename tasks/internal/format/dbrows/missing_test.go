package dbrows

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func TestMissingRevisions(t *testing.T) {
	const raise = 1000 // the row of this revision has no key
	for name, c := range map[string]struct {
		compacted int64
		rows      []int64
		want      string
	}{
		"never written":             {},
		"with a transaction":        {0, []int64{2, 3, 3, 4}, ""},
		"compacted":                 {7, []int64{2, 5, 8, 9}, ""},
		"raised by a restore":       {0, []int64{2, raise, raise + 1}, ""},
		"only the newest leaf":      {0, []int64{8, 9}, "revisions 2 to 7"},
		"just above the compaction": {7, []int64{2, 9}, "revision 8"},
		"two lost leaves":           {0, []int64{2, 5, 9}, "5 of the revisions from 3 to 8"},
	} {
		path := filepath.Join(t.TempDir(), "db")
		written, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		err = written.Update(func(tx *bbolt.Tx) error {
			keys, _ := tx.CreateBucket([]byte(KeyBucket)) // the database is new
			meta, _ := tx.CreateBucket([]byte(MetaBucket))
			err := meta.Put([]byte(ScheduledCompaction), AppendRowName(nil, c.compacted, 0))
			for i, revision := range c.rows {
				entry := []byte("\x0a\x01k")
				if revision == raise {
					entry = nil
				}
				err = errors.Join(err, keys.Put(AppendRowName(nil, revision, int64(i)), entry))
			}
			return err
		})
		content, unread := os.ReadFile(path)
		db, unopened := Open(bytes.NewReader(content), int64(len(content)), name)
		if err := errors.Join(err, written.Close(), unread, unopened); err != nil {
			t.Fatal(err)
		}
		got, err := db.Check(t.Context(), io.Discard, func(Row) error { return nil })
		switch {
		case err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want == "" && len(got.Warnings) > 0, c.want != "" && got.Missing.String() != c.want:
			t.Errorf("%s: got %s and the warnings %q, want %q", name, got.Missing, got.Warnings, c.want)
		}
	}
}
