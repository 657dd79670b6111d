package bugreport

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredBugReports(t *testing.T) {
	storedtest.EachFile(t, "bug-report.tar.gz", func(t *testing.T, content []byte) {
		file, state := filepath.Join(t.TempDir(), "report.tar.gz"), t.TempDir()
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Extract(file, state); err != nil {
			t.Fatal(err)
		}
		if journals, _ := filepath.Glob(filepath.Join(state, "runs/*/journal")); len(journals) != 1 {
			t.Errorf("got the run journals %v, want one", journals)
		}
	})
}
