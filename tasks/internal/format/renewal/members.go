package renewal

import (
	"encoding/json"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// ReadClientURLs returns the client URLs that the members in a database have published, by their hex IDs.
func ReadClientURLs(database string) (map[string][]string, error) {
	buckets, err := readBuckets(database, memberBucket)
	urls := map[string][]string{}
	for _, e := range buckets[memberBucket] {
		var m dbrows.Member
		_ = json.Unmarshal(e.Value, &m) // the member publishes them again when it starts
		urls[string(e.Name)] = m.ClientURLs
	}
	return urls, err
}
