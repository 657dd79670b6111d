package history

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// TestConsent has a site's own question, which is answered with yes, before and after each step.
func TestConsent(t *testing.T) {
	f, now := NewState(), int64(0)
	add := func(line func(at time.Time) any) {
		t.Helper()
		now++
		text, err := json.Marshal(line(time.Unix(now, 0)))
		if err == nil {
			err = f.AddLine(text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	answer := func(yes bool, covers *world.Cover) {
		add(func(at time.Time) any {
			return AnswerLine{T: "answer", Answer: "lose 5 revisions", Yes: yes, Covers: covers, At: at}
		})
	}
	begin := func() { add(func(at time.Time) any { return IncarnationLine{T: "incarnation", At: at} }) }
	upTo := func(index uint64, counted ...string) *world.Cover {
		return &world.Cover{WALs: []world.WALEnd{{ClusterID: "c", Term: 1, Index: index}}, Counted: counted}
	}
	expect := func(when string, isRunning bool, index uint64, until int64) {
		t.Helper()
		got := f.FindConsent(isRunning)
		if got == nil || got.EndOf("c").Index != index || got.Until.Unix() != until {
			t.Errorf("%s: got %+v, want index %d and second %d", when, got, index, until)
		}
	}

	begin()
	answer(false, upTo(5))
	if got := f.FindConsent(false); got != nil {
		t.Errorf("after a no: got %+v", got)
	}
	answer(true, nil)
	expect("an answer that does not say what it covers", false, 0, 3)
	answer(true, upTo(7, "a"))
	answer(true, nil)
	expect("a number, in its own process", true, 7, 4)

	begin()
	answer(true, nil)
	expect("a number, in a later process", true, 7, 4)
	answer(true, upTo(9))
	answer(true, nil)
	if got := f.FindConsent(true); got != nil {
		t.Errorf("in the process that has got an answer without a number: got %+v", got)
	}

	begin()
	answer(true, nil)
	expect("after that process", true, 9, 9)
}
