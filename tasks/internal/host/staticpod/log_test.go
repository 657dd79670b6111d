package staticpod

import (
	"fmt"
	"testing"
)

func TestParseLog(t *testing.T) {
	got := ""
	for _, e := range parseLog(`
ut by tail
2026-12-24T10:00:00.1Z stderr P flag provided
2026-12-24T10:00:00.2Z stderr F  but not defined

2026-12-24T11:00:09.5+01:00 stdout F {"msg": "a b"}
`) {
		got += fmt.Sprintf("%d %s %s\n", e.PID, e.Time.UTC().Format("15:04:05"), e.Message)
	}
	if want := "1 10:00:00 flag provided but not defined\n2 10:00:09 {\"msg\": \"a b\"}\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
