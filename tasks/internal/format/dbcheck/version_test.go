//go:build !companion

package dbcheck

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func TestReadVersion(t *testing.T) {
	for _, c := range []struct{ storage, cluster, want string }{
		{"", "", ""},
		{"", "3.5.0", ""},
		{"", "3.6.0", "3.6.0"},
		{"3.6.0", "3.7.0", "3.7.0"},
		{"3.7.0", "3.6.0", "3.7.0"},
		{"3.6.0", "", "3.6.0"},
	} {
		db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got string
		err = db.Update(func(tx *bbolt.Tx) error {
			put := func(bucket, key, value string) error {
				b, err := tx.CreateBucket([]byte(bucket))
				if err != nil || value == "" {
					return err
				}
				return b.Put([]byte(key), []byte(value))
			}
			err := errors.Join(put("meta", "storageVersion", c.storage), put("cluster", "clusterVersion", c.cluster))
			got = ReadVersion(tx)
			return err
		})
		if err := errors.Join(err, db.Close()); err != nil || got != c.want {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
