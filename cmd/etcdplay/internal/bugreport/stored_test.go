package bugreport

import (
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredBugReports(t *testing.T) {
	storedtest.EachFileOnDisk(t, "bug-report.tar.gz", func(t *testing.T, file string) {
		state := t.TempDir()
		if err := Extract(file, state); err != nil {
			t.Fatal(err)
		}
		if journals, _ := filepath.Glob(filepath.Join(state, "runs/*/journal")); len(journals) != 1 {
			t.Errorf("got the run journals %v, want one", journals)
		}
	})
}
