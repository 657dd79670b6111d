package undo

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

func TestRebuildKeepsAlarms(t *testing.T) {
	const noSpace, corrupt = etcdserverpb.AlarmType_NOSPACE, etcdserverpb.AlarmType_CORRUPT
	raise := func(kind etcdserverpb.AlarmType) *etcdserverpb.AlarmRequest {
		return &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: 7, Alarm: kind}
	}
	disarm := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_DEACTIVATE, MemberID: 7, Alarm: noSpace}
	for name, c := range map[string]struct {
		inDatabase, onlyInWAL *etcdserverpb.AlarmRequest
		want                  []etcdserverpb.AlarmType
	}{
		"in the database":     {raise(corrupt), nil, []etcdserverpb.AlarmType{corrupt}},
		"also in the WAL":     {raise(corrupt), raise(noSpace), []etcdserverpb.AlarmType{noSpace, corrupt}},
		"disarmed in the WAL": {raise(noSpace), disarm, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := newRebuildBench(t)
			// ask starts the old member for one request, and returns the alarms in the answer.
			ask := func(q *etcdserverpb.AlarmRequest) (kinds []etcdserverpb.AlarmType) {
				etcd := snaptest.Start(t, b.old, nil)
				defer etcd.Stop()
				answer, err := etcd.Etcd.Server.Alarm(snaptest.Within(t, 30*time.Second), q)
				b.check(err)
				for _, a := range answer.GetAlarms() {
					kinds = append(kinds, a.GetAlarm())
				}
				return slices.Sorted(slices.Values(kinds))
			}
			ask(c.inDatabase)
			if c.onlyInWAL != nil {
				earlier, err := os.ReadFile(b.old + "/member/snap/db")
				b.check(err)
				ask(c.onlyInWAL)
				b.put(b.old+"/member/snap/db", string(earlier))
			}
			b.apply(1000, ExportType(), ImportType())
			if got := ask(&etcdserverpb.AlarmRequest{}); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

// A member publishes its client URLs when it starts, but one that is down or lost does not start.
func TestRebuildKeepsClientURLs(t *testing.T) {
	b := newRebuildBench(t)
	etcd := snaptest.Start(t, b.old, nil)
	etcd.Stop()
	b.apply(1000, ExportType(), ImportType())
	var got []string
	b.check(dbcheck.Edit(b.old+"/member/snap/db", func(db *bbolt.DB) error {
		return db.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(dbrows.MemberBucket)).ForEach(func(_, text []byte) error {
				var m dbrows.Member
				err := json.Unmarshal(text, &m)
				got = append(got, m.ClientURLs...)
				return err
			})
		})
	}))
	if !slices.Equal(got, []string{etcd.Client}) {
		t.Errorf("got %v, want %s", got, etcd.Client)
	}
}
