package planfile

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Outline is the saved form of a runs.Outline.
type Outline struct {
	Changes   []Step        `json:"changes,omitempty"`
	OpenCalls []string      `json:"open_calls,omitempty"`
	Lowest    *world.Budget `json:"lowest,omitempty"`
	After     *world.Budget `json:"after,omitempty"`
}

func (w writer) outline(o *runs.Outline) (*Outline, error) {
	if o == nil {
		return nil, nil
	}
	saved := &Outline{OpenCalls: o.OpenCalls, Lowest: o.Lowest, After: o.After}
	for _, change := range o.Changes {
		s, err := w.step(change)
		if err != nil {
			return nil, err
		}
		saved.Changes = append(saved.Changes, s)
	}
	return saved, nil
}

func (o *Outline) restore() (*runs.Outline, error) {
	if o == nil {
		return nil, nil
	}
	restored := &runs.Outline{OpenCalls: o.OpenCalls, Lowest: o.Lowest, After: o.After}
	for i := range o.Changes {
		e, err := o.Changes[i].entry()
		if err != nil {
			return nil, err
		}
		restored.Changes = append(restored.Changes, e)
	}
	return restored, nil
}

// compareOutlines notes each change that a step may make now, and could not make then.
// A stored plan may have no outlines.
func (ds *differences) compareOutlines(then, now *Outline) {
	if then == nil || now == nil {
		return
	}
	for _, change := range now.Changes {
		if !change.Adapts {
			*ds = append(*ds, then.compareChange(&change)...)
		}
	}
}

// compareChange returns nothing if the outline covers the change, else how the change differs.
func (o *Outline) compareChange(now *Step) differences {
	found := differences{{What: now.Address, Then: "not in the plan", Now: now.describe()}}
	for _, then := range o.Changes {
		if then.Address != now.Address || !slices.Contains([]string{"", now.Host}, then.Host) {
			continue
		}
		found = nil
		found.compareArguments(&then, now)
		if len(found) == 0 {
			break
		}
	}
	return found
}

// isOutlinedLoop reports whether the entry stands for changes that have no entries of their own.
func isOutlinedLoop(e *runs.Entry) bool {
	return e.Outline != nil && len(e.Outline.Changes) > 0 && e.Halfway == nil
}
