package rehearsal

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredRehearsals(t *testing.T) {
	storedtest.EachFile(t, "rehearsal.json", func(t *testing.T, content []byte) {
		_, last, _ := bytes.CutLast(bytes.TrimSpace(content), []byte("\n")) // the records before it are notices
		storedtest.OpensWhole[Result](t, storedtest.Decode[map[string]json.RawMessage](t, last)["data"])
	})
}
