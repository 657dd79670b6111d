package scripttest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

// TestStored uses what each release has stored, as an operator would after an upgrade.
func TestStored(t *testing.T) {
	t.Parallel()
	storedtest.EachRelease(t, func(t *testing.T, stored fs.FS) {
		t.Parallel()
		p := scriptParams(t)
		p.Dir = filepath.Join("testdata", "stored")
		p.Cmds["unpack"] = func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(os.CopyFS(ts.MkAbs("site"), stored)) }
		runScripts(t, p)
	})
}
