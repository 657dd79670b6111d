package facts

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/jobs"
)

// Intent is what the run of another machine was going to do. The zero value leaves each decision to a person.
type Intent struct {
	MasksForNow bool     // none of its masks is meant to stay, except on hosts that its new cluster leaves out
	Starts      []string // the hosts on which etcd was going to run
	Stops       []string // the hosts on which etcd was going to stay down

	UndoesRestore bool
	Forces        bool // a new cluster, on one survivor

	ChangesOnlyFiles bool     // so the old files of a host undo its change there
	Temporary        []string // the settings that it changes for one restart only
}

// WouldUnmask reports whether the run's mask on the host was not meant to stay.
func (in Intent) WouldUnmask(host string) bool {
	return in.MasksForNow || slices.Contains(in.Starts, host)
}

// GuessIntent is for a note that does not describe the whole plan. It knows only the names of shipped playbooks.
// hosts are those that the run concerns.
func GuessIntent(playbook string, hosts []string) Intent {
	p := jobs.Describe(playbook)
	in := Intent{MasksForNow: p.Masks, UndoesRestore: p.UndoesRestore, Forces: p.Forces, ChangesOnlyFiles: p.ChangesOnlyFiles, Temporary: p.Temporary}
	if p.Stops {
		in.Stops = hosts
	}
	return in
}
