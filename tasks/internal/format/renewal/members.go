package renewal

import (
	"encoding/json"
	"fmt"
	"strconv"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// ReadClientURLs returns the client URLs that the members in a database have published, by their hex IDs.
func ReadClientURLs(database string) (map[string][]string, error) {
	buckets, err := readBuckets(database, dbrows.MemberBucket)
	urls := map[string][]string{}
	for _, e := range buckets[dbrows.MemberBucket] {
		var m dbrows.Member
		_ = json.Unmarshal(e.Value, &m) // the member publishes them again when it starts
		urls[string(e.Name)] = m.ClientURLs
	}
	return urls, err
}

// ReadCorruptMembers returns the hex IDs that the CORRUPT alarms in a database name.
func ReadCorruptMembers(database string) (ids []string, err error) {
	buckets, err := readBuckets(database, dbrows.AlarmBucket)
	for _, e := range buckets[dbrows.AlarmBucket] {
		var alarm etcdserverpb.AlarmMember
		if err := proto.Unmarshal(e.Name, &alarm); err != nil {
			return nil, fmt.Errorf("%s has an invalid alarm: %w", database, err)
		}
		if alarm.GetAlarm() == etcdserverpb.AlarmType_CORRUPT {
			ids = append(ids, strconv.FormatUint(alarm.GetMemberID(), 16))
		}
	}
	return ids, err
}
