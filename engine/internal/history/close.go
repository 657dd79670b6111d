package history

import (
	"os"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// CloseWithoutCleanup records that a user has aborted a run whose cleanup this build cannot run. It contacts no host.
// why is a clause for the record.
func (r *Record) CloseWithoutCleanup(why, user string, now time.Time) error {
	j, payloads, _, err := journal.Open(r.Dir) // it fails while a process works on the run
	if err != nil {
		return ExplainUnreadable(r.Dir, r.Identity.ID, err)
	}
	defer j.Close() // every record is on disk already
	f, err := Replay(payloads)
	if err != nil {
		return err
	}
	if f.End != nil {
		return outcome.Errorf(outcome.ErrInput, "run %s has ended meanwhile", r.Identity.ID)
	}
	for _, line := range f.listClosingLines(why, user, now) {
		if err := j.Append(line); err != nil {
			return engine.Tag(err, outcome.ErrState)
		}
	}
	return nil
}

// listClosingLines returns the lines of an abort that runs no task.
func (f *State) listClosingLines(why, user string, now time.Time) []any {
	return []any{
		IncarnationLine{T: "incarnation", N: f.ProcessCount + 1, Operation: "abort", PID: os.Getpid(), User: user, At: now, RecordsReadings: true},
		OverrideLine{T: "override", Text: "closed without cleanup: " + why, By: user, At: now},
		EndLine{T: "end", State: RunAborted, At: now},
	}
}
