package history

import (
	"maps"
	"slices"
	"time"
)

// DiscardedLine says that no host has the staged copies any more, whose removal a GoneLine has announced.
type DiscardedLine struct {
	T  string    `json:"t"` // "discarded"
	At time.Time `json:"at"`
}

// Sent is a change that was begun.
type Sent struct {
	IntentLine
	HadNoEffect bool
}

// ListSent returns every attempt at a change, in the order of their ends. Those without an end are last.
func (f *State) ListSent() (all []Sent) {
	for _, a := range f.Attempts {
		if a.intent.Task != "" {
			all = append(all, Sent{IntentLine: a.intent, HadNoEffect: a.Fail.Effect == EffectNone})
		}
	}
	for _, address := range slices.Sorted(maps.Keys(f.Open)) {
		all = append(all, Sent{IntentLine: f.Open[address]})
	}
	return all
}

// ListDoneSince returns the rounds that are done, and have ended with or after the first attempt that ListSent has at
// the index first. Reads and skipped rounds are among them.
func (f *State) ListDoneSince(first int) (done []DoneLine) {
	sent := 0
	isListed := map[string]bool{}
	for _, a := range f.Attempts {
		if a.intent.Task != "" {
			sent++
		}
		if sent > first && a.Done != nil && f.IsDone(a.Done.Task) && !isListed[a.Done.Task] {
			isListed[a.Done.Task] = true
			done = append(done, f.Done[a.Done.Task])
		}
	}
	return done
}

// ListDiscarded returns the addresses of the tasks whose staged copies are removed, and that have not been begun again.
func (f *State) ListDiscarded() []string {
	if f.IsDiscarding {
		return nil
	}
	return slices.Sorted(maps.Keys(f.discarded))
}

// noteDiscard notes that the changes of a line's tasks are being removed, if the line says so.
func (f *State) noteDiscard(l GoneLine) {
	if !l.Discards {
		return
	}
	f.IsDiscarding = true
	for _, address := range l.Tasks {
		f.discarded[address] = true
	}
}
