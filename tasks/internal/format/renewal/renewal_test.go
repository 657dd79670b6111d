package renewal

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// rows is more than two transactions edit. The row of revision n has the lease n%4, whose TTL is 10 times that.
const rows = 12000

func newDatabase(t *testing.T) *bbolt.DB {
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	must(t, db.Update(func(tx *bbolt.Tx) (err error) {
		for _, name := range []string{dbrows.KeyBucket, dbrows.MetaBucket, dbrows.LeaseBucket} {
			err = errors.Join(err, ReplaceBucket(tx, name, nil))
		}
		for id := int64(1); id < 4; id++ {
			err = errors.Join(err, putMessage(tx.Bucket([]byte(dbrows.LeaseBucket)), dbrows.EncodeNumber(uint64(id)), &leasepb.Lease{ID: id, TTL: 10 * id}))
		}
		for n := int64(2); n < rows; n++ {
			row := &mvccpb.KeyValue{Key: dbrows.EncodeNumber(uint64(n)), ModRevision: n, Value: []byte("value"), Lease: n % 4}
			err = errors.Join(err, putMessage(tx.Bucket([]byte(dbrows.KeyBucket)), dbrows.AppendRowName(nil, n, 0), row))
		}
		return err
	}))
	return db
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLeasesGetNewIDs(t *testing.T) {
	db, edits := newDatabase(t), Edits{LeaseSeed: "token"}
	killed := errors.New("killed")
	if err := edits.Apply(db, func(*bbolt.Tx) error { return killed }); !errors.Is(err, killed) {
		t.Fatalf("got %v, want %v", err, killed)
	}
	must(t, edits.Apply(db, nil))
	must(t, db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(dbrows.KeyBucket)).ForEach(func(_, value []byte) error {
			row, lease := &mvccpb.KeyValue{}, &leasepb.Lease{}
			must(t, proto.Unmarshal(value, row))
			must(t, proto.Unmarshal(tx.Bucket([]byte(dbrows.LeaseBucket)).Get(dbrows.EncodeNumber(uint64(row.Lease))), lease))
			old := row.ModRevision % 4
			if (row.Lease == old) != (old == 0) || lease.ID != row.Lease || lease.TTL != 10*old || string(row.Value) != "value" {
				t.Fatalf("the row %v has the lease %v", row, lease)
			}
			return nil
		})
	}))
}

func TestSameEditsGiveSameSum(t *testing.T) {
	sumOf := func(e Edits) uint32 {
		db := newDatabase(t)
		must(t, e.Apply(db, nil))
		sum, err := Sum(db.Path())
		must(t, err)
		return sum
	}
	isSeen := map[uint32]bool{}
	for _, e := range []Edits{{}, {LeaseSeed: "a"}, {LeaseSeed: "b"}, {Index: 7}, {Skip: world.Skip{From: rows, To: 1e13}}, {Login: &Login{Root, []byte("a")}}, {Login: &Login{Root, []byte("b")}}} {
		sum := sumOf(e)
		if isSeen[sum] || sum != sumOf(e) {
			t.Errorf("%+v: the sum %x is that of other edits, or is not repeated", e, sum)
		}
		isSeen[sum] = true
	}
}

func TestAuthenticationNeedsRoot(t *testing.T) {
	db := newDatabase(t)
	err := Edits{Login: &Login{User: "ops"}}.Apply(db, nil)
	accounts, readErr := ReadAccounts(db.Path())
	must(t, readErr)
	if err == nil || accounts.IsEnabled() {
		t.Errorf("got %v, and %+v", err, accounts)
	}
}

func TestHashPassword(t *testing.T) {
	for _, password := range []string{"x", "pässwörd ", strings.Repeat("7", 72)} {
		hash, err := HashPassword(password, "token")
		must(t, err)
		same, _ := HashPassword(password, "token")
		other, _ := HashPassword(password, "other")
		if !bytes.Equal(hash, same) || bytes.Equal(hash, other) || bcrypt.CompareHashAndPassword(hash, []byte("wrong")) == nil {
			t.Errorf("%q: got %s, %s and %s", password, hash, same, other)
		}
	}
}
