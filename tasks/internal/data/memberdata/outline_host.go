//go:build !companion

package memberdata

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"
	"strconv"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// An etcd that waits for a quorum answers nobody, and has its database locked, so that bbolt does not
// open it. What says whether that member is of use is in a few pages, which are read here without the
// lock. bbolt never changes a page that its newest two transactions refer to, and without a quorum
// there are no others.

// mostLockedBytes is the size of the largest page that is read without the lock, and of the largest database that is hashed.
// So while etcd runs without a quorum, check sees conflicting values only in databases up to this size.
const mostLockedBytes = 64 << 20

// ReadOutline reads revision and members of a database. It returns nil if that is not possible.
func ReadOutline(file string) (o *Outline) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close() // nothing was written
	defer func() {
		if recover() != nil { // damaged pages, or a value that is too short
			o = nil
		}
	}()
	db, err := rawformat.OpenTree(f, mostLockedBytes)
	if err != nil {
		return nil
	}
	buckets, err := db.ReadBuckets()
	if err != nil {
		return nil
	}
	visit := func(bucket []byte, each func(key, value []byte) bool) {
		if err := db.Visit(bucket, each); err != nil {
			panic(err)
		}
	}
	revisions, err := dbrows.ReadRevisions(db)
	if err != nil {
		return nil
	}
	o = &Outline{Revision: revisions.Last}
	visit(buckets["key"], func(revision, value []byte) bool {
		var kv mvccpb.KeyValue
		if dbrows.IsDeletion(revision) {
			return true
		}
		if len(value) > 0 && proto.Unmarshal(value, &kv) == nil { // a raised revision has an empty entry
			o.LastPut = &examine.Write{Key: kv.Key, Revision: kv.ModRevision, Sum: examine.SumValue(kv.Value)}
		}
		return false
	})
	visit(buckets["meta"], func(name, value []byte) bool {
		if string(name) == "consistent_index" {
			o.Applied = binary.BigEndian.Uint64(value)
		}
		if string(name) == dbcheck.SkipsEntry {
			o.skips = dbcheck.ParseSkips(value)
		}
		return true
	})
	visit(buckets["cluster"], func(name, value []byte) bool {
		if string(name) == "clusterVersion" {
			o.Version = string(value)
		}
		return true
	})
	if alarms := buckets["alarm"]; alarms != nil {
		visit(alarms, func(alarm, _ []byte) bool { o.addAlarm(alarm); return true })
	}
	visit(buckets["members"], func(id, value []byte) bool {
		var m OutlineMember
		if err := json.Unmarshal(value, &m); err != nil {
			panic(err)
		}
		m.ID = string(id)
		o.Members = slices.Insert(o.Members, 0, m)
		return true
	})
	return o
}

// hashLockedKeys is hashKeys without the lock. It returns "" if the keys cannot be read.
func hashLockedKeys(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()                  // nothing was written
	defer func() { _ = recover() }() // damaged pages have no hash
	db, err := rawformat.OpenTree(f, mostLockedBytes)
	if err != nil {
		return ""
	}
	buckets, err := db.ReadBuckets()
	if err != nil {
		return ""
	}
	h := newKeyHasher()
	err = db.Visit(buckets["key"], func(revision, value []byte) bool {
		h.add(revision, value)
		return true
	})
	if err != nil {
		return ""
	}
	return h.String()
}

// addAlarm takes the name of an entry of the bucket "alarm".
func (o *Outline) addAlarm(entry []byte) {
	o.HasAlarm = true
	var alarm etcdserverpb.AlarmMember
	if proto.Unmarshal(entry, &alarm) == nil && alarm.Alarm == etcdserverpb.AlarmType_CORRUPT {
		o.Corrupt = append(o.Corrupt, strconv.FormatUint(alarm.MemberID, 16))
	}
}
