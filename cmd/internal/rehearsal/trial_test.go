package rehearsal

import (
	"encoding/json"
	"testing"
)

func TestHasSkippedCleanup(t *testing.T) {
	for _, tc := range []struct {
		code   int
		events string
		want   bool
	}{
		{5, `[{"failure":{"cause":"The run is closed"}}]`, true},
		{5, `[{"failure":{"cause":"no answer","go_on":"etcdplay resume"}}]`, false},
		{1, `[{"failure":{"cause":"a hook has failed"}}]`, false},
	} {
		ending := Ending{Code: tc.code}
		if err := json.Unmarshal([]byte(tc.events), &ending.Events); err != nil {
			t.Fatal(err)
		}
		if got := ending.hasSkippedCleanup(); got != tc.want {
			t.Errorf("exit code %d after %s: got %t, want %t", tc.code, tc.events, got, tc.want)
		}
	}
}
