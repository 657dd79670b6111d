package retention

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// A record expires only if its run has asked for that when it began, by an empty file
// expiring/DAY/run-ID or expiring/DAY/fleet-ID. So a run need not read the records of all others.
// Errors are ignored: they only keep a record, and must not stop a run.

// Days is how many days with such runs are kept. A day also has to be that long ago. So neither a clock
// that is ahead for a night nor a long pause costs the recent records.
const Days = 30

const (
	dayForm   = "20060102"
	runMark   = "run-"
	fleetMark = "fleet-"
)

func dayFolder(state, day string) string { return filepath.Join(state, "expiring", day) }

// MarkRun lets the record of a run expire.
func MarkRun(state, id string, now time.Time) { mark(state, runMark+id, now) }

// MarkFleet lets the journal and the logs of a fleet run expire.
func MarkFleet(state, id string, now time.Time) { mark(state, fleetMark+id, now) }

func mark(state, name string, now time.Time) {
	if dir := dayFolder(state, now.UTC().Format(dayForm)); os.MkdirAll(dir, 0o700) == nil {
		_ = os.WriteFile(filepath.Join(dir, filepath.Base(name)), nil, 0o600)
	}
}

// Expire removes the records that have expired. Those that are still open are marked again.
func Expire(state string, types []*engine.Type, now time.Time) {
	days, _ := os.ReadDir(dayFolder(state, ""))
	for _, day := range days[:max(0, len(days)-Days)] {
		if at, err := time.Parse(dayForm, day.Name()); err == nil && now.Sub(at) > Days*24*time.Hour {
			expireDay(state, day.Name(), types, now)
		}
	}
}

func expireDay(state, day string, types []*engine.Type, now time.Time) {
	dir := dayFolder(state, day)
	release, ok := tryLock(dir) // the jobs of a fleet run begin together
	defer release()
	marks, err := os.ReadDir(dir)
	if !ok || err != nil {
		return
	}
	var open []*Run
	for _, m := range slices.Backward(marks) { // runs, and then their fleet runs
		stays := false
		if id, is := strings.CutPrefix(m.Name(), runMark); is && engine.IsRunID(id) {
			r, err := readRun(state, id, types)
			switch {
			case err != nil:
				stays = !errors.Is(err, runs.ErrInput) // else it was purged, or was never begun
			case !r.isOver:
				stays, open = true, append(open, r)
				if r.state != runs.RunGoing {
					giveUpReserve(r.dir)
				}
			case r.mayGo():
				stays = removeFolder(r.dir) != nil
			}
		} else if id, is := strings.CutPrefix(m.Name(), fleetMark); is && engine.IsRunID(id) {
			f := readFleet(state, id, open)
			stays = f.remove() != nil || !f.isOver()
		}
		if stays {
			mark(state, m.Name(), now)
		}
	}
	_ = os.RemoveAll(dir)
}
