package program

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
)

// keepAs returns the name under which a run keeps what is at a path. It keeps only what was there
// before the run.
func (s state) keepAs(path, run string) string {
	for _, k := range ofRun(s.kept, run) {
		if k.Path == path {
			return k.Name()
		}
	}
	return installed.KeptName(path, s.From, run)
}

// ofRun returns what a run has replaced.
func ofRun(all []installed.Kept, run string) []installed.Kept {
	return lists.Filter(all, func(k installed.Kept) bool { return k.Run == run })
}

// refuseLeft refuses a host where another run has not ended. Nobody has seen etcd work with the
// present program then, so a failure could not be undone.
func (s state) refuseLeft(host string, k installed.Kept) state {
	return s.refuse(fmt.Sprintf("to undo that run: %s. To continue it: %s. "+
		"If it was started on another machine, run %s. If that finds nothing, decide which binary is right: rename %s to %s, or remove it",
		advice.Inline("abort", k.Run), advice.Inline("resume", k.Run), advice.Inline("repair"), k.Name(), k.Path),
		"on %s, run %s has replaced %s and has not finished", host, k.Run, k.Path)
}
