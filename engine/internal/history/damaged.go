package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// DamagedError says that the run journal of a run is damaged or missing. It wraps ErrState.
type DamagedError struct {
	RunID string
	Cause error
	dir   string
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("run %s: %v. So it is not known how far the run has come, and it cannot be resumed. "+
		"%s closes the run without any rescue or rollback; then %s shows the state of the cluster",
		e.RunID, e.Cause, advice.Inline("abort", e.RunID), advice.Inline("check"))
}

func (e *DamagedError) Unwrap() []error { return []error{e.Cause, outcome.ErrState} }

// ExplainUnreadable returns the error of a run whose run journal could not be read.
func ExplainUnreadable(dir, id string, err error) error {
	_, isCorrupt := errors.AsType[*journal.CorruptError](err)
	_, dirErr := os.Lstat(dir)
	isMissing := errors.Is(err, fs.ErrNotExist) && dirErr == nil
	if isCorrupt || isMissing {
		return &DamagedError{RunID: id, Cause: err, dir: dir}
	}
	return outcome.Errorf(outcome.ErrState, "run %s: %w", id, err)
}

// CloseRun records that a user has aborted the run. It contacts no host, since a cleanup would rely on what is lost.
// It returns the path of a copy of the damaged file.
func (e *DamagedError) CloseRun(user string, now time.Time) (copied string, err error) {
	copied, err = journal.EndDamaged(e.dir, func(kept []json.RawMessage) ([]json.RawMessage, error) {
		f, err := Replay(kept)
		if err != nil {
			return nil, err
		}
		lines := f.listClosingLines(e.Cause.Error(), user, now)
		if len(kept) == 0 {
			lines = append([]any{runLine{V: journal.Version, T: "run", ID: e.RunID, StartedAt: now, User: user}}, lines...)
		}
		for _, line := range lines {
			if err := f.Apply(line); err != nil {
				return nil, err
			}
		}
		return f.Lines()[len(kept):], nil
	})
	return copied, engine.Tag(err, outcome.ErrState)
}
