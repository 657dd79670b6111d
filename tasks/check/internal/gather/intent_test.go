package gather

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestReadIntent(t *testing.T) {
	// Each result has: whether the mask on c is temporary, whether old files undo the run, and the new members.
	for note, want := range map[string]string{
		`{"playbook":"ours"}`:                                                         "false false []",
		`{"playbook":"configure"}`:                                                    "false true []",
		`{"playbook":"restore-v3","host_vars":{"hosts":["a"]}}`:                       "true false [a]",
		`{"playbook":"ours","intent":{"starts":["c"],"changes_only_files":true}}`:     "true true []",
		`{"playbook":"ours","intent":{"starts":["a"],"stops":["c"],"restores":true}}`: "true false [a]",
		`{"playbook":"scale","intent":{"stops":["c"]}}`:                               "false false []",
		`{"playbook":"scale","intent":{"partial":true}}`:                              "true false []",
		`{"playbook":"ours","intent":{"changes_only_files":true,"partial":true}}`:     "false false []",
	} {
		var n runs.Note
		if err := json.Unmarshal([]byte(note), &n); err != nil {
			t.Fatal(err)
		}
		in := readIntent(n)
		if got := fmt.Sprint(in.WouldUnmask("c"), in.ChangesOnlyFiles, listNewMembers(n)); got != want {
			t.Errorf("%s: got %s, want %s", note, got, want)
		}
	}
}
