package scripttest

import (
	"bytes"
	"path/filepath"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"
	bolt "go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// diverge makes the data of a stopped member differ from that of the others: its
// last key has another value of the same length, or its last COUNT writes are lost. etcd itself
// notices nothing. Stopping a host cuts its power, and etcd commits its database only every
// 100 ms: a defrag before the stop commits it.
func diverge(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: diverge HOST [COUNT]")
	}
	path := filepath.Join(ts.Getenv("XDG_STATE_HOME"), "etcdplay", "sandboxes", "demo", "hosts", args[0], sandbox.DataDir, "member", "snap", "db")
	db, err := bolt.Open(path, 0o600, nil)
	ts.Check(err)
	ts.Check(db.Update(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte("key"))
		if len(args) == 2 {
			count, err := strconv.Atoi(args[1])
			for ; err == nil && count > 0; count-- {
				last, _ := b.Cursor().Last()
				err = b.Delete(last)
			}
			return err
		}
		key, value := b.Cursor().Last()
		other := bytes.Replace(value, []byte("some"), []byte("SOME"), 1)
		if bytes.Equal(other, value) {
			ts.Fatalf("the last value of %s does not have \"some\" in it", args[0])
		}
		return b.Put(bytes.Clone(key), other)
	}))
	ts.Check(db.Close())
}
