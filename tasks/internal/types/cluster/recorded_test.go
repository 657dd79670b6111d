package cluster

import (
	"encoding/json"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestRecordedState reads states as the first published version wrote them into
// journals, and writes them again: runs of that version can be resumed, and the
// other way round.
func TestRecordedState(t *testing.T) {
	const list = `{"ClusterID":"c1","Linear":true,"Endpoint":"http://a:2379","Members":[` +
		`{"ID":"a1","Name":"a","PeerURLs":["http://a:2380"],"ClientURLs":["http://a:2379"],"Learner":false},` +
		`{"ID":"b2","Name":"","PeerURLs":["http://b:2380"],"ClientURLs":null,"Learner":true}]}`
	for _, typ := range []*engine.Type{memberAddType(0), memberRemoveType(0), memberPromoteType(0)} {
		s, err := typ.State(json.RawMessage(list))
		if err != nil {
			t.Fatal(err)
		}
		got, err := json.Marshal(s)
		if err != nil || string(got) != list {
			t.Errorf("%s: got %s, %v\nwant %s", typ.Name, got, err, list)
		}
	}
}
