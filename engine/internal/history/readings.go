package history

import (
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// This file knows which results a reading had when a change began. See next/choices.go.

// ReadingLine has the results of a finished reading that a resume or an abort has repeated.
type ReadingLine struct {
	T       string        `json:"t"` // "reading"
	Task    string        `json:"task"`
	Results journal.Value `json:"results"`
	At      time.Time     `json:"at"`
}

// reading is the results of a round from a line on. Lines are counted from 1.
type reading struct {
	line    int
	results journal.Value
}

func (f *State) addReading(l ReadingLine) {
	f.readings[l.Task] = append(f.readings[l.Task], reading{len(f.lines), l.Results})
}

// noteChoice follows a line of the journal. A change counts as begun also if it has found nothing to do, and a loop as
// soon as it has its keys. A change that has failed without any effect counts as not begun.
func (f *State) noteChoice(line any) {
	switch l := line.(type) {
	case IntentLine:
		f.noteBegun(l.Task)
	case LoopLine:
		f.noteBegun(l.Task)
	case FailLine:
		if f.IsUntouched(l.Task) {
			delete(f.begunAt, l.Task)
		}
	case DoneLine:
		switch {
		case l.Status != outcome.OK:
		case l.Effect == engine.Read:
			f.addReading(ReadingLine{Task: l.Task, Results: l.Results})
		case l.Effect == engine.Change, l.Effect == engine.Destroy:
			f.noteBegun(l.Task)
		}
	}
}

func (f *State) noteBegun(address string) {
	if f.begunAt[address] == 0 {
		f.begunAt[address] = len(f.lines)
	}
}

// FindFirstChange returns the line at which a task, or a playbook that it calls, has begun its first change since its
// phase began last; zero if it has begun none.
func (f *State) FindFirstChange(task string) (first int) {
	for address, line := range f.begunAt {
		if evaluate.BelongsTo(address, []string{task}) && (first == 0 || line < first) {
			first = line
		}
	}
	return first
}

// FindFirstResult returns the line of the first result that a read has now; zero if it has none.
func (f *State) FindFirstResult(task string) (first int) {
	for address, all := range f.readings {
		line := all[len(all)-1].line
		if f.IsDone(address) && evaluate.BelongsTo(address, []string{task}) && (first == 0 || line < first) {
			first = line
		}
	}
	return first
}

// FindReading returns the results that a round of the reading t had at a line; false if they are not known.
func (f *State) FindReading(t *engine.Task, address string, line int) (cty.Value, bool) {
	for _, r := range slices.Backward(f.readings[address]) {
		if r.line < line {
			results, err := DoneLine{Task: address, Status: outcome.OK, Results: r.results}.ResultsFor(t)
			return results, err == nil
		}
	}
	return cty.NilVal, false
}
