package history

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/internal/managed"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// EditLine is on disk before a task edits files that another tool manages. A second line, without
// the edits, says how that ended; so does the end of the task, if the process has died before.
type EditLine struct {
	T     string         `json:"t"` // "edit"
	Task  string         `json:"task"`
	State EditState      `json:"state"`
	Edits []managed.Edit `json:"edits,omitempty"`
	At    time.Time      `json:"at"`
}

// EditState is how far the edits of a task have come.
type EditState string

const (
	EditBegun  EditState = "begun"
	EditMade   EditState = "made"
	EditFailed EditState = "failed" // and the file is as before
)

type taskEdit struct {
	task string
	managed.Edit
}

// noteEdits notes what a line of any kind says about the edits of managed files.
func (f *State) noteEdits(line any) {
	switch l := line.(type) {
	case EditLine:
		f.endEdits(l.Task, l.State)
		for _, e := range l.Edits {
			e.Unsure = true
			f.edits = append(f.edits, taskEdit{l.Task, e})
		}
	case DoneLine:
		f.endEdits(l.Task, EditMade)
	case FailLine:
		switch l.Effect {
		case EffectNone:
			f.endEdits(l.Task, EditFailed)
		case EffectThere:
			f.endEdits(l.Task, EditMade)
		}
	}
}

// endEdits decides on the edits that a task has begun.
func (f *State) endEdits(task string, state EditState) {
	isOpen := func(e taskEdit) bool { return e.task == task && e.Unsure }
	switch state {
	case EditFailed:
		f.edits = slices.DeleteFunc(f.edits, isOpen)
	case EditMade:
		for i, e := range f.edits {
			if isOpen(e) {
				f.edits[i].Unsure = false
			}
		}
	}
}

// ListCarryOver returns what all processes of the run have changed in managed files.
func (f *State) ListCarryOver() []managed.Value {
	return managed.ListValues(lists.Map(f.edits, func(e taskEdit) managed.Edit { return e.Edit }))
}
