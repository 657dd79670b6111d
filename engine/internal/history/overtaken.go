package history

import (
	"slices"
	"time"
)

// FindRepetition returns the ID of a later run that has done the job of this one: the same playbook on the
// same cluster, with the values that this one was given, to a good end. It is "" if there is none.
func (f *State) FindRepetition(stateDir string) string {
	if stateDir == "" {
		return ""
	}
	ids, _ := runIDs(stateDir) // a folder that cannot be read shows no runs
	for _, id := range ids[:max(0, slices.Index(ids, f.Head.ID))] {
		h, _ := readHead(Folder(stateDir, id))
		if h.Cluster != f.Head.Cluster || h.Playbook.Name != f.Head.Playbook.Name || !hasGivenValues(h.Inputs, f.Head.Inputs) {
			continue
		}
		if r, err := ReadBriefly(stateDir, id); err == nil && r.State == RunOK && !r.Ended.Before(f.lastChange()) {
			return id
		}
	}
	return ""
}

// lastChange returns when the run last completed a change. It may have been resumed after a later one.
func (f *State) lastChange() (last time.Time) {
	for _, l := range f.Done {
		if l.Changed && l.At.After(last) {
			last = l.At
		}
	}
	return last
}

// hasGivenValues reports whether later has each value of first that is no default. Secrets cannot be compared.
func hasGivenValues(later, first []InputLine) bool {
	return !slices.ContainsFunc(first, func(given InputLine) bool {
		want, err := given.Value.Decode()
		return given.Source != "default" && !given.Sensitive && !slices.ContainsFunc(later, func(l InputLine) bool {
			got, laterErr := l.Value.Decode()
			return l.Name == given.Name && err == nil && laterErr == nil && NameHosts(got).RawEquals(NameHosts(want))
		})
	})
}
