// Package programtest is what the tests share that run etcdplay as a process, as
// its users do: the program itself, genuine etcd, a name server, and the reboot at
// the end of a test. It knows no playbook; the packages scripttest, killtest and
// labtest do. Begin reading with Program.
package programtest

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/program"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

// DropIn is the file on a host that configures its member, where etcd is installed
// as on Container Linux.
const DropIn = "/etc/systemd/system/" + sandbox.Unit + ".d/" + sandbox.DropIn

// built is the program of this test process.
var built struct {
	once sync.Once
	dir  string
	err  error
}

// Program is the path of etcdplay, built with these tags. The first call builds it
// and puts its folder first into $PATH; later ones return the same program,
// whatever their tags. The TestMain of the package has to use Run. make test builds it
// once for all packages, in the folder $ETCDPLAY_PROGRAMS.
func Program(t testing.TB, tags ...string) string {
	t.Helper()
	built.once.Do(func() {
		if built.dir, built.err = os.MkdirTemp("", "etcdplay-program"); built.err == nil {
			built.err = errors.Join(build(filepath.Join(built.dir, "etcdplay"), tags), os.Setenv("PATH", built.dir+string(filepath.ListSeparator)+os.Getenv("PATH")))
		}
		// What the program prints must not depend on the speed of the machine.
		built.err = errors.Join(built.err, os.Setenv("ETCDPLAY_PROGRESS", "off"))
	})
	if built.err != nil {
		t.Fatal(built.err)
	}
	return filepath.Join(built.dir, "etcdplay")
}

// Run runs the tests, removes the program that they have built, and returns their
// exit code.
func Run(m *testing.M) int {
	defer func() { _ = os.RemoveAll(built.dir) }() // the tests are over, and have failed or not
	return m.Run()
}

// build makes the program as it is released. It compiles with the flags in $GOFLAGS, as the tests are compiled, so that
// both take the same packages from Go's cache. Without the commit, the program has
// the version of its release.
func build(file string, tags []string) error {
	if folder := os.Getenv("ETCDPLAY_PROGRAMS"); folder != "" {
		// No symbolic link, since the program looks for etcdplay-fleet beside its true path.
		shared := filepath.Join(folder, cmp.Or(strings.Join(tags, ","), "plain"), "etcdplay")
		if os.Link(shared, file) == nil || exec.Command("cp", shared, file).Run() == nil {
			return nil
		}
	}
	mod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return fmt.Errorf("go env GOMOD: %w", err)
	}
	root := filepath.Dir(strings.TrimSpace(string(mod)))
	if err := readSources(root); err != nil {
		return err
	}
	return program.Build(root, file, program.Target{LDFlags: "-s -w", Tags: tags, Flags: []string{"-buildvcs=false"}})
}

// readSources lists the folders that the program is built from. Go reuses the
// result of a test until a file changes that the test itself has read, and it
// does not see what the build reads.
func readSources(root string) error {
	for _, folder := range []string{"cmd/companion", "cmd/etcdplay", "cmd/internal/scenario", "engine", "hcl", "playbooks", "tasks"} {
		err := filepath.WalkDir(filepath.Join(root, folder), func(_ string, _ fs.DirEntry, err error) error { return err })
		if err != nil {
			return err
		}
	}
	return nil
}

// Etcd is the server of a genuine release, such as 3.5, in the folder
// $ETCDPLAY_ETCDS. The test is skipped where there is none.
func Etcd(t testing.TB, release string) string {
	t.Helper()
	exe := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), release, "etcd")
	if _, err := os.Stat(exe); err != nil {
		conntest.Skip(t, "needs etcd "+release+" in the folder ETCDPLAY_ETCDS: make etcds")
	}
	return exe
}
