package bootstrap

import (
	"encoding/json"
	"testing"
)

// TestRecordedState reads a state as the first published version wrote it into
// journals, and writes it again: runs of that version can be resumed, and the
// other way round.
func TestRecordedState(t *testing.T) {
	const want = `{"token":"t1","entry":{"size":"3","registered":["a=http://a:2380"]}}`
	s, err := discoveryType().State(json.RawMessage(want))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(s); err != nil || string(got) != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}
