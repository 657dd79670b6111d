package etcd2

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestRecordedState reads states as the first published version wrote them into
// journals, and writes them again: runs of that version can be resumed, and the
// other way round.
func TestRecordedState(t *testing.T) {
	const list = `"ClusterID":"c1","Linear":true,"Endpoint":"http://a:2379","Self":"a1","Members":[` +
		`{"id":"a1","name":"a","peerURLs":["http://a:2380"],"clientURLs":["http://a:2379"],"learner":false},` +
		`{"id":"b2","name":"","peerURLs":["http://b:2380"],"clientURLs":null,"learner":true}],"Index":7`
	for _, c := range []struct {
		typ  *engine.Type
		text string
	}{
		{memberRemoveType(0), `{` + list + `}`},
		{memberUpdateType(0), `{` + list + `}`},
		{memberAddType(0), `{` + list + `,"Force":{"h1":{"By":"ETCD_FORCE_NEW_CLUSTER=true","Why":""},"h2":{"By":"","Why":"unreachable"}}}`},
		{forceNewClusterType(), `{"looked":true,"active":"inactive","invocation":"i1","force":{"By":"x","Why":"y"},` +
			`"data":{"Exists":true,"MemberID":"a1","ClusterID":"c1","Term":3,"Index":40,"Commit":39,"Damage":"torn","Proxy":true},` +
			`"alone":true,"others":["b2"],"held":{"h2":"is active"},"answering":["h3 (h3:2380)"]}`},
		{backupType(), `{"done":{"run":"r1","member":"a1","size":10,"files":2,"with_v3":true},"taken":true,"partial":true,` +
			`"active":"inactive","source":20,"free":30,"exists":true,"etcdctl":"/usr/bin/etcdctl","with_v3":true,"problem":"p","searched":"/opt/bin/etcdctl"}`},
	} {
		s, err := c.typ.State(json.RawMessage(c.text))
		if err != nil {
			t.Fatal(err)
		}
		written, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		var got, want any // the order of names does not count
		if err := json.Unmarshal([]byte(c.text), &want); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(written, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %s, %v\nwant %s", c.typ.Name, written, err, c.text)
		}
	}
}
