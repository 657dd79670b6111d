package main

import (
	"encoding/json"

	"go.temporal.io/sdk/workflow"
)

// Temporal terminates a workflow that sends a message of more than 4 MiB, or whose history reaches 50 MiB or
// 51,200 events. The journals of a fleet run would be lost with it. These are its default limits, less some room.
const (
	maxUnsent        = 1 << 20    // bytes of the clusters that one message begins, besides the last of them
	maxState         = 1900 << 10 // the argument of a new history, of 2 MiB
	maxHistorySize   = 30 << 20   // the runs that are under way still have to end in it
	maxHistoryLength = 35_000
)

const historyFull = "Its history at Temporal is nearly full, and the run journals of its failed runs are too large for a new history. " +
	"Continue with --skip for some of those clusters, and handle them in a new fleet run."

// limits is what a workflow knows about its distance from them. It begins anew with each history and each decision.
type limits struct {
	unsent int // bytes of the clusters that were begun since the workflow last waited for that
	// isTooLarge means that the state did not fit into a new history when the journals had journalBytes.
	isTooLarge   bool
	journalBytes int
}

func (s *fleetState) countJournalBytes() (size int) {
	for _, journal := range s.Journals {
		size += len(journal)
	}
	return size
}

// needsNewHistory reports whether the history is long, and the state may fit into the beginning of a new one.
func (s *fleetState) needsNewHistory(ctx workflow.Context) bool {
	switch {
	case !workflow.GetInfo(ctx).GetContinueAsNewSuggested():
		return false
	case !s.IsCurrent:
		return s.countJournalBytes() < maxPayload/4
	}
	return !s.limits.isTooLarge || s.countJournalBytes() < s.limits.journalBytes*3/4
}

// shrinkToFit reports whether the state fits into the beginning of a new history. It drops large journals of
// runs that change no cluster, such as failed backups: these are harmless to begin anew.
func (s *fleetState) shrinkToFit() bool {
	if !s.IsCurrent {
		return true
	}
	if !s.Fleet.Changes && s.countJournalBytes() >= maxPayload/4 {
		clear(s.Journals)
	}
	if p, err := newConverter().ToPayload(s); err == nil && len(p.Data) <= maxState {
		return true
	}
	s.limits.isTooLarge, s.limits.journalBytes = true, s.countJournalBytes()
	return false
}

// isHistoryFull reports whether no further cluster may be begun in this history.
func (s *fleetState) isHistoryFull(ctx workflow.Context) bool {
	info := workflow.GetInfo(ctx)
	return s.IsCurrent && (info.GetCurrentHistorySize() > maxHistorySize || info.GetCurrentHistoryLength() > maxHistoryLength)
}

// limitMessage waits until the workflow of a cluster has started, if the message that starts it is large.
// All that a workflow begins without waiting is one message, and each cluster has its own copy of the playbook.
func (s *fleetState) limitMessage(ctx workflow.Context, work assignment, child workflow.ChildWorkflowFuture) {
	if !s.IsCurrent {
		return
	}
	text, _ := json.Marshal(work) // it was encoded just now
	if s.limits.unsent += len(text); s.limits.unsent > maxUnsent {
		s.limits.unsent = 0
		_ = child.GetChildWorkflowExecution().Get(ctx, nil) // its result has the same error
	}
}
