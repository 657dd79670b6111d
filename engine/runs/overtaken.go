package runs

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// After an interruption, people often type the same command again, and close the first run later. Its
// rescue would then undo what the second run has done, so the abort runs none.

// findRepetition returns the ID of a later run that has done the job of this one: the same playbook on the
// same cluster, with the values that this one was given, to a good end. It is "" if there is none.
func (f *journalState) findRepetition(stateDir string) string {
	if stateDir == "" {
		return ""
	}
	ids, _ := runIDs(stateDir) // a folder that cannot be read shows no runs
	for _, id := range ids[:max(0, slices.Index(ids, f.head.ID))] {
		h, _ := readHead(runDir(stateDir, id))
		if h.Cluster != f.head.Cluster || h.Playbook.Name != f.head.Playbook.Name || !hasGivenValues(h.Inputs, f.head.Inputs) {
			continue
		}
		if r, err := readRunIn(stateDir, id, readLinesOfEnded); err == nil && r.State == RunOK && !r.Ended.Before(f.lastChange()) {
			return id
		}
	}
	return ""
}

// lastChange returns when the run last completed a change. It may have been resumed after a later one.
func (f *journalState) lastChange() (last time.Time) {
	for _, l := range f.done {
		if l.Changed && l.At.After(last) {
			last = l.At
		}
	}
	return last
}

// hasGivenValues reports whether later has each value of first that is no default. Secrets cannot be compared.
func hasGivenValues(later, first []inputLine) bool {
	return !slices.ContainsFunc(first, func(given inputLine) bool {
		want, err := given.Value.Decode()
		return given.Source != "default" && !given.Sensitive && !slices.ContainsFunc(later, func(l inputLine) bool {
			got, laterErr := l.Value.Decode()
			return l.Name == given.Name && err == nil && laterErr == nil && nameHosts(got).RawEquals(nameHosts(want))
		})
	})
}

// describeRepetition is the warning of an abort that runs no rescue.
func describeRepetition(id string) engine.Diagnostic {
	return engine.Diagnostic{
		Severity: engine.Warning, Code: CodeRemains, Summary: "A later run has done this job",
		Detail: "Run " + id + " has run the same playbook to its end since. So the abort takes nothing back, and only closes this run.",
	}
}
