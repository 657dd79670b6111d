package released

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os/exec"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// Files returns a directory of the latest release, such as "docs". The test is skipped if the repository does not
// have the commit.
func Files(t testing.TB, dir string) fs.FS {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", Latest+"^{commit}").Run(); err != nil {
		conntest.Skip(t, "this clone lacks the released commit "+Latest+"; git fetch --unshallow gets it")
	}
	const pack = `git -C "$(git rev-parse --show-toplevel)" archive --format=zip -0 "$1"`
	packed, err := exec.Command("sh", "-ec", pack, "sh", Latest+":"+dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	files, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	if err != nil {
		t.Fatal(err)
	}
	return files
}
