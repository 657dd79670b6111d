package timers

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine/journal"
)

func notePath(state, name, on string) string {
	return filepath.Join(state, "timers", name+"@"+filepath.Base(on)+".json")
}

// Note keeps the origin in the operator's state folder, so that later commands know where the timer is.
func Note(state string, o *Origin) error {
	if o.On == Here { // FindNoted reads the original
		return nil
	}
	file := notePath(state, o.Job().Name(), o.On)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return journal.ReplaceFile(file, []byte(o.Text()))
}

// Forget removes what Note has kept of the units called name.
func Forget(state, name, on string) error {
	if err := os.Remove(notePath(state, name, on)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// FindNoted returns the timers of a cluster that are known without a login: those that were installed with
// this state folder, and those of this machine.
func FindNoted(state string, s Subject) (found []*Origin) {
	own, _ := filepath.Glob(schedule.Job{Playbook: "*", Cluster: s.Cluster.Name}.Origin()) // a bad pattern finds none
	files := slices.Clone(own)
	if state != "" {
		entries, _ := os.ReadDir(filepath.Join(state, "timers")) // there is none before the first timer
		for _, e := range entries {
			if strings.Contains(e.Name(), "-"+s.Cluster.Name+"@") {
				files = append(files, filepath.Join(state, "timers", e.Name()))
			}
		}
	}
	for i, file := range files {
		if o := ReadOrigin(file); o != nil && o.IsFor(s) && (o.On == Here) == (i < len(own)) {
			found = append(found, o)
		}
	}
	return found
}
