package runs

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// A rescue undoes only what its run has done. So it has to tell three kinds of unfinished
// tasks apart: one that was not reached has the status skipped, one that failed before it
// changed anything has changed = false, and any other has changed = null.

// trace is what the attempts at a change have left, since its phase began last.
type trace struct {
	sent bool // the last attempt was begun, and is not known to be without effect
	left bool // an attempt has failed, and had an effect or may have had one
}

// noteTrace follows a line of the journal.
func (f *journalState) noteTrace(line any) {
	switch l := line.(type) {
	case intentLine:
		f.traces[l.Task] = trace{sent: true, left: f.traces[l.Task].left}
	case failLine:
		f.traces[l.Task] = trace{left: f.traces[l.Task].left || l.Effect != effectNone}
	}
}

// failedResults returns the results of a round that has failed.
func (f *journalState) failedResults(t *engine.Task, address string) cty.Value {
	v := nullResults(t, Failed)
	if t.Call != nil || f.traces[address] != (trace{}) || resultTypes(t)["changed"] != cty.Bool {
		return v
	}
	attrs := v.AsValueMap()
	attrs["changed"] = cty.False
	return cty.ObjectVal(attrs)
}

// unfinishedResults returns the results of a round whose end is not recorded.
func (f *journalState) unfinishedResults(t *engine.Task, address string) cty.Value {
	_, sent := f.traces[address]
	failed := slices.ContainsFunc(f.history, func(a attempt) bool { return belongsTo(a.fail.Task, []string{address}) })
	if !sent && !failed && !f.hasBegun(address) {
		return nullResults(t, Skipped)
	}
	return f.failedResults(t, address)
}
