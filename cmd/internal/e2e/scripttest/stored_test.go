package scripttest

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/storedtest"
)

var earlyBuilds = []string{"ca1b789", "1cdec81", "88beb955", "f38a79fe", "16cd1461", "bdfc2540", "5aec565e"}

// TestStored uses what each release has stored, as an operator would after an upgrade. The scripts have the command
// unpack, which puts that into the directory site, the command adopt-open-run, the condition [stored:PATTERN], and the
// condition [early] for the builds before 621338df.
func TestStored(t *testing.T) {
	t.Parallel()
	storedtest.EachRelease(t, func(t *testing.T, stored fs.FS) {
		t.Parallel()
		p := scriptParams(t)
		p.Dir = filepath.Join("testdata", "stored")
		p.Cmds["unpack"] = func(ts *testscript.TestScript, _ bool, _ []string) { ts.Check(os.CopyFS(ts.MkAbs("site"), stored)) }
		p.Cmds["adopt-open-run"] = adoptOpenRun
		release := path.Base(t.Name())
		isEarly := slices.Contains(earlyBuilds, release)
		p.Condition = func(name string) (bool, error) {
			if name == "early" {
				return isEarly, nil
			}
			if name == "closed" { // in these samples, the playbook that is to fail has not begun
				return slices.Contains([]string{"1cdec81", "88beb955"}, release), nil
			}
			if pattern, isOfFiles := strings.CutPrefix(name, "stored:"); isOfFiles {
				found, err := fs.Glob(stored, pattern)
				return len(found) > 0, err
			}
			return condition(name)
		}
		runScripts(t, p)
	})
}

// adoptOpenRun moves the unpacked run that is still open into the script's state folder, as if it was started in the
// directory site, on the script's sandbox. It sets $RUN, and keeps a copy of the run journal as adopted-journal.
func adoptOpenRun(ts *testscript.TestScript, _ bool, _ []string) {
	id, state := strings.TrimSpace(ts.ReadFile("site/open-run")), ts.Getenv("XDG_STATE_HOME")
	ts.Setenv("RUN", id)
	dir := filepath.Join(state, "etcdplay/runs", id)
	ts.Check(os.MkdirAll(filepath.Dir(dir), 0o700))
	ts.Check(os.Rename(ts.MkAbs("site/state/etcdplay/runs/"+id), dir))
	lines, err := journal.Read(dir)
	ts.Check(err)
	move := strings.NewReplacer("/srv/site/state", state, "/srv/site", ts.MkAbs("site"))
	lines[0] = []byte(move.Replace(string(lines[0])))
	for _, file := range []string{filepath.Join(dir, "journal"), ts.MkAbs("adopted-journal")} {
		ts.Check(os.WriteFile(file, journal.Save(lines), 0o600))
	}
}
