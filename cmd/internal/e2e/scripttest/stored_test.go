package scripttest

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

// TestStored uses what each release has stored, as an operator would after an upgrade. The scripts have the command
// unpack, which puts that into the directory site, and the condition [stored:PATTERN].
func TestStored(t *testing.T) {
	t.Parallel()
	storedtest.EachRelease(t, func(t *testing.T, stored fs.FS) {
		t.Parallel()
		p := scriptParams(t)
		p.Dir = filepath.Join("testdata", "stored")
		p.Cmds["unpack"] = func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(os.CopyFS(ts.MkAbs("site"), stored)) }
		p.Condition = func(name string) (bool, error) {
			if pattern, isOfFiles := strings.CutPrefix(name, "stored:"); isOfFiles {
				found, err := fs.Glob(stored, pattern)
				return len(found) > 0, err
			}
			return condition(name)
		}
		runScripts(t, p)
	})
}
