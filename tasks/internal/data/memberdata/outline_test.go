package memberdata_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// TestOutline reads a database that is open for writing, small and large, and damaged copies of it.
func TestOutline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	number := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
	for _, keys := range []int{1, 2, 20000} {
		want := &memberdata.Outline{Revision: int64(keys), Applied: uint64(keys + 7), Version: "3.6.0"}
		err := db.Update(func(tx *bbolt.Tx) (failed error) {
			put := func(bucket string, key, value []byte) {
				b, err := tx.CreateBucketIfNotExists([]byte(bucket))
				if err == nil {
					err = b.Put(key, value)
				}
				if err != nil {
					failed = err
				}
			}
			for i := 1; i <= keys; i++ {
				put("key", append(number(i), "_00000000"...), make([]byte, 10+i%1000/999*9000))
			}
			for i := range min(keys, 5) {
				m := memberdata.OutlineMember{ID: fmt.Sprint("a", i), Name: fmt.Sprint("m", i), PeerURLs: []string{fmt.Sprintf("http://%0300d:2380", i)}, Learner: i == 1}
				put("members", []byte(m.ID), fmt.Appendf(nil, `{"id":12,"name":%q,"peerURLs":[%q],"isLearner":%t}`, m.Name, m.PeerURLs[0], m.Learner))
				want.Members = append(want.Members, m)
			}
			put("meta", []byte("consistent_index"), number(keys+7))
			put("cluster", []byte("clusterVersion"), []byte("3.6.0"))
			return failed
		})
		if got := memberdata.ReadOutline(file); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%d keys: got %+v, %v; want %+v", keys, got, err, want)
		}
	}

	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	garbage := make([]byte, len(whole))
	_, _ = rand.NewChaCha8([32]byte{}).Read(garbage) // it cannot fail
	for name, content := range map[string][]byte{
		"empty": nil, "cut": whole[:3*os.Getpagesize()], "garbage": garbage, "garbage after the meta pages": append(whole[:2*os.Getpagesize():2*os.Getpagesize()], garbage...),
	} {
		if err := os.WriteFile(file+".damaged", content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := memberdata.ReadOutline(file + ".damaged"); got != nil {
			t.Errorf("%s: got %+v, want nil", name, got)
		}
	}
}
