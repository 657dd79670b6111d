package history

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
)

func TestReadingOfEarlierReleaseIsNotKnown(t *testing.T) {
	results, err := journal.Encode(cty.EmptyObjectVal)
	if err != nil {
		t.Fatal(err)
	}
	for _, recordsReadings := range []bool{true, false} {
		f := NewState()
		for _, line := range []any{
			IncarnationLine{T: "incarnation"},
			ReadingLine{T: "reading", Task: "task.before", Results: results},
			IncarnationLine{T: "incarnation", RecordsReadings: recordsReadings},
			IntentLine{T: "intent", Task: "task.drain"},
		} {
			if err := f.Apply(line); err != nil {
				t.Fatal(err)
			}
		}
		reading := &engine.Task{Type: &engine.Type{}, Call: &engine.Call{}}
		if _, isKnown := f.FindReading(reading, "task.before", f.FindFirstChange("task.drain")); isKnown != recordsReadings {
			t.Errorf("the resume records its readings: %t, but the reading is known: %t", recordsReadings, isKnown)
		}
	}
}
