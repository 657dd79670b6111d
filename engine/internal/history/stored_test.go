package history

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredJournals(t *testing.T) {
	kinds := map[string]func(*testing.T, []byte){
		"answer":      storedtest.OpensWhole[AnswerLine],
		"ask":         storedtest.OpensWhole[AskLine],
		"back":        storedtest.OpensWhole[WayBackLine],
		"cleanup":     storedtest.OpensWhole[CleanupLine],
		"cluster":     storedtest.OpensWhole[ClusterLine],
		"contacts":    storedtest.OpensWhole[ContactsLine],
		"decisions":   storedtest.OpensWhole[DecisionsLine],
		"discarded":   storedtest.OpensWhole[DiscardedLine],
		"done":        storedtest.OpensWhole[DoneLine],
		"edit":        storedtest.OpensWhole[EditLine],
		"end":         storedtest.OpensWhole[EndLine],
		"fail":        storedtest.OpensWhole[FailLine],
		"found":       storedtest.OpensWhole[FoundLine],
		"gone":        storedtest.OpensWhole[GoneLine],
		"hook":        storedtest.OpensWhole[HookLine],
		"incarnation": storedtest.OpensWhole[IncarnationLine],
		"intent":      storedtest.OpensWhole[IntentLine],
		"loop":        storedtest.OpensWhole[LoopLine],
		"outside":     storedtest.OpensWhole[OutsideLine],
		"override":    storedtest.OpensWhole[OverrideLine],
		"phase":       storedtest.OpensWhole[PhaseLine],
		"reading":     storedtest.OpensWhole[ReadingLine],
		"spare":       storedtest.OpensWhole[SpareLine],
		"stop":        storedtest.OpensWhole[StopLine],
	}
	storedtest.EachFile(t, "state/etcdplay/runs/*/journal", func(t *testing.T, content []byte) {
		loaded, err := journal.Load(content)
		if err != nil || loaded.Good != len(content) {
			t.Fatalf("got %d of %d bytes, and %v", loaded.Good, len(content), err)
		}
		storedtest.OpensWhole[runLine](t, loaded.Payloads[0])
		for _, line := range loaded.Payloads[1:] {
			opensWhole, isKnown := kinds[KindOf(line)]
			if !isKnown {
				t.Fatalf("a line of an unknown kind: %s", line)
			}
			opensWhole(t, line)
		}
		if _, err := Replay(loaded.Payloads); err != nil {
			t.Error(err)
		}
	})
}
