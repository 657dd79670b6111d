package load

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// at makes an operation that began and ended in these milliseconds.
func at(sent, answered int, o operation) operation {
	o.sent, o.answered = time.Duration(sent)*time.Millisecond, time.Duration(answered)*time.Millisecond
	return o
}

func wrote(value string) operation { return operation{kind: put, value: value} }
func read(value string) operation  { return operation{kind: get, found: value} }

func swapped(old, value, found string) operation {
	return operation{kind: swap, old: old, value: value, found: found}
}

func unanswered(o operation) operation {
	o.unknown = true
	return o
}

// TestJudgement holds that a history that etcd does not promise is found, and that one which it
// does is none.
func TestJudgement(t *testing.T) {
	for _, c := range []struct {
		name    string
		history []operation
		kept    string // the values of all writes that took effect, in that order
		want    string // part of the complaint; empty for none
	}{
		{"in order", []operation{
			at(0, 1, read("")), at(2, 3, wrote("a")), at(4, 5, read("a")), at(6, 7, swapped("a", "b", "a")), at(8, 9, swapped("a", "c", "b")), at(10, 11, read("b")),
		}, "a b", ""},
		{"at once, in any order", []operation{at(0, 9, wrote("a")), at(1, 8, wrote("b")), at(2, 3, read("b")), at(4, 5, read("a"))}, "a b", ""},
		{"lost write", []operation{at(0, 1, wrote("a")), at(2, 3, wrote("b")), at(4, 5, read("a"))}, "a", `1 accepted writes are lost:` + "\n" + `0.002 to 0.003 s: write of "b"`},
		{"lost write, another one after it", []operation{at(0, 1, wrote("a")), at(2, 3, wrote("b")), at(4, 5, read("b"))}, "b", `write of "a"`},
		{"stale read", []operation{at(0, 1, wrote("a")), at(2, 3, wrote("b")), at(4, 5, read("a"))}, "a b", `write of "b"` + "\n" + `and then 0.004 to 0.005 s: read found "a"`},
		{"two swaps from one value", []operation{at(0, 1, wrote("a")), at(2, 5, swapped("a", "b", "a")), at(2, 5, swapped("a", "c", "a"))}, "a b c", "not linearizable"},
		{"a write without an answer took effect later", []operation{
			at(0, 1, wrote("a")), at(2, 3, unanswered(wrote("b"))), at(4, 5, read("a")), at(6, 7, read("b")),
		}, "a b", ""},
		{"a write without an answer took no effect", []operation{at(0, 1, wrote("a")), at(2, 3, unanswered(wrote("b"))), at(4, 5, read("a"))}, "a", ""},
		{"a write without an answer was seen, and is lost", []operation{at(0, 1, wrote("a")), at(2, 3, unanswered(wrote("b"))), at(4, 5, read("b"))}, "a", "not linearizable"},
		{"a write without an answer took effect twice", []operation{
			at(0, 3, unanswered(wrote("a"))), at(4, 5, read("a")), at(6, 7, wrote("b")), at(8, 9, read("a")),
		}, "a b", "not linearizable"},
		{"a swap without an answer took effect", []operation{at(0, 1, wrote("a")), at(2, 3, unanswered(swapped("a", "b", ""))), at(4, 5, read("b"))}, "a b", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			kept := map[string]int64{}
			for i, value := range strings.Fields(c.kept) {
				kept[value] = int64(i + 1)
			}
			err := lost(c.history, kept)
			if err == nil {
				err = linearizable(c.history, kept, time.Second)
			}
			if got := fmt.Sprint(err); (c.want == "") != (err == nil) || c.want != "" && !strings.Contains(got, c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestJudgementIsQuick judges what an hour of elections leaves: many writes without an answer, of
// which some took effect and were overwritten before anybody saw them. A stale read is at the end.
func TestJudgementIsQuick(t *testing.T) {
	var history []operation
	kept := map[string]int64{}
	for i := range 3000 {
		value, now := fmt.Sprint(i), 10*i
		if i%50 == 0 {
			history = append(history, at(now, now+5, unanswered(wrote("lost "+value))), at(now, now+5, unanswered(wrote("kept "+value))))
			kept["kept "+value] = int64(2*i + 1)
		}
		history = append(history, at(now, now+5, wrote(value)), at(now+6, now+9, read(value)))
		kept[value] = int64(2*i + 2)
	}
	begun := time.Now()
	if err := linearizable(history, kept, time.Hour); err != nil {
		t.Error(err)
	}
	if err := linearizable(append(history, at(40000, 40001, read("7"))), kept, time.Hour); err == nil || !strings.Contains(err.Error(), `read found "7"`) {
		t.Errorf("with a stale read: %v", err)
	}
	if took := time.Since(begun); took > 10*time.Second {
		t.Errorf("it takes %s", took)
	}
}
