package keys

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// findDoubt says why the operator has to choose among the candidates, of which there is at least one. It returns "" if
// the first is the only answer. isOneAct is false if that is a series of requests which may have several causes.
func (f findings) findDoubt(isOneAct bool) string {
	switch {
	case len(f.candidates) > 1:
		return fmt.Sprintf("the missing keys have %d possible causes, and some of those may have been intended", len(f.candidates))
	case !isOneAct:
		return "the missing keys were deleted one by one, and some of those deletions may have been intended"
	case f.isIncomplete():
		return "a backup could not be read, so keys that were deleted before the last compaction may be missing too"
	case f.candidates[0].lost != nil:
		return "the cluster has lost writes, and the missing keys are in a history that it has not continued"
	case f.candidates[0].gap != nil:
		return "the keys went missing in a gap of the continuous backup, so they may have had later values"
	case f.candidates[0].deletion != nil && f.past.HasGapAfter(f.candidates[0].deletion.Last):
		return "the continuous backup has a gap after the only known deletion, so that may not be the last one"
	case f.wasLeftOut(f.candidates[0]):
		return "other keys were restored after these went missing, so these may have been left out on purpose"
	}
	return ""
}

// isIncomplete reports whether a backup that was not read may have keys that the cluster's history lacks.
func (f findings) isIncomplete() bool {
	return f.isLostUnread || (f.unread != nil && !f.past.IsComplete())
}

// wasLeftOut reports whether keys of another cause have got their old values back while the candidate's were missing.
// So a second run does not go on to undo a deletion that the operator has passed over in the first.
func (f findings) wasLeftOut(c candidate) bool {
	missingSince := int64(0)
	if c.deletion != nil {
		missingSince = c.deletion.Last
	}
	isLaterReturn := func(revision int64) bool { return revision > missingSince }
	if c.deletion != nil && slices.ContainsFunc(f.returns, isLaterReturn) {
		return true
	}
	return slices.ContainsFunc(f.deletions, func(d keyset.Deletion) bool {
		isOwn := c.deletion != nil && d.Revision == c.deletion.Revision
		return !isOwn && isLaterReturn(d.Returned)
	})
}
