package scripttest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/released"
)

// TestCopies runs the playbooks of the guide as a site has copied them from the latest release.
func TestCopies(t *testing.T) {
	t.Parallel()
	old := released.Files(t, "playbooks")
	p := scriptParams(t)
	p.Dir = filepath.Join("testdata", "copies")
	p.Cmds["copy-released"] = func(ts *testscript.TestScript, _ bool, names []string) {
		for _, name := range names {
			text, err := fs.ReadFile(old, name)
			ts.Check(err)
			ts.Check(os.WriteFile(ts.MkAbs("our-"+name), text, 0o600))
		}
	}
	runScripts(t, p)
}
