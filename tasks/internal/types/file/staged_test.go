package file_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/types/file"
)

// TestKilledTransferIsStaged holds that the file of a writer that still works is not.
func TestKilledTransferIsStaged(t *testing.T) {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("needs Linux")
	}
	host, err := local.Dial("a")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write(t, dir+"/.etcdplay-1a-1-2-3.tmp", "killed", 0o600)
	write(t, dir+"/other.tmp", "not ours", 0o600)
	writing, err := os.Create(dir + "/.etcdplay-2b-1-2-3.tmp")
	if err != nil {
		t.Fatal(err)
	}
	defer writing.Close()
	args := cty.ObjectVal(map[string]cty.Value{"from": str("/backup.db"), "path": str(dir + "/snapshot.db")})
	staged, err := file.Upload().ListStaged(t.Context(), engine.Look{Host: host, RunID: "20261122T222806Z-cb78"}, args, engine.State{})
	got := lists.Map(staged, func(c engine.StagedCopy) string { return filepath.Base(c.Path) })
	if want := []string{".etcdplay-1a-1-2-3.tmp"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
