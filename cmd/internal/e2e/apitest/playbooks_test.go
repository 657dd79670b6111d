package apitest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestReleasedPlaybookNames holds that playbooks/interface still lists each name that a release listed. TestInterface
// compares the playbooks with these lists, so it would not notice a name that is removed from both.
func TestReleasedPlaybookNames(t *testing.T) {
	conntest.SkipSlow(t, "unpacks the released source")
	const listNames = `awk '{print FILENAME, $1, $2}' playbooks/interface/*.txt`
	now := run(t, filepath.Join("..", "..", "..", ".."), "sh", "-c", listNames)
	for _, commit := range released.Commits[2:] {
		names, err := os.ReadFile(released.Build(t, commit, "names", listNames+` >"$OUT"`))
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.Lines(string(names)) {
			if !strings.Contains(now, name) {
				t.Errorf("release %.8s had %s", commit, name)
			}
		}
	}
}
