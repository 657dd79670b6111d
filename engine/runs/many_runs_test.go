package runs

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine/journal"
)

// TestRunsNamed: of many runs with the typed beginning, only the newest are read.
func TestRunsNamed(t *testing.T) {
	state := t.TempDir()
	for i := range 5 {
		id := fmt.Sprintf("2026010%dT000000Z-beef", i+1)
		head := fmt.Sprintf(`{"v":1,"t":"run","id":%q,"cluster":"demo"}`, id)
		if err := journal.Write(Folder(state, id), []json.RawMessage{[]byte(head), []byte(`{"t":"end","state":"ok"}`)}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct{ prefix, want string }{
		{"", "05 ok, 04 ok, 03 , 02 , 01 "},
		{"20260102", "02 ok"},
		{"2025", ""},
	} {
		records, err := RunsNamed(state, tc.prefix, 2)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for i, r := range records {
			if i > 0 {
				got += ", "
			}
			got += r.Identity.ID[6:8] + " " + string(r.State)
		}
		want(t, "runs with "+tc.prefix, got, tc.want)
	}
}
