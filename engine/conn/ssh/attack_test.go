package ssh_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// attackedFolder is a folder of another user, who does all the time what can be done
// there to have root write elsewhere: into victim, which is root's.
type attackedFolder struct{ home, victim string }

func newAttacked(t *testing.T) attackedFolder {
	t.Helper()
	if os.Geteuid() != 0 {
		skipNotRoot(t)
	}
	a := attackedFolder{home: filepath.Join(t.TempDir(), "home"), victim: filepath.Join(t.TempDir(), "victim")}
	for _, dir := range []string{a.home, a.victim} {
		above := filepath.Dir(dir) // that user must be able to reach both
		if err := errors.Join(os.Mkdir(dir, 0o755), os.Chmod(above, 0o755), os.Chmod(filepath.Dir(above), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	writeFile(t, filepath.Join(a.victim, "file"), "root's own")
	if err := os.Chown(a.home, 65534, 65534); err != nil {
		t.Fatal(err)
	}
	return a
}

// checkVictim looks at the victim.
func (a attackedFolder) checkVictim(t *testing.T) {
	t.Helper()
	file := filepath.Join(a.victim, "file")
	info, err := os.Lstat(file)
	if err != nil {
		t.Fatal(err)
	}
	if dir, err := os.Stat(a.victim); err != nil || dir.Sys().(*syscall.Stat_t).Uid != 0 {
		t.Errorf("the victim no longer belongs to root: %v", err)
	}
	entries, err := os.ReadDir(a.victim)
	if err != nil {
		t.Fatal(err)
	}
	if info.Sys().(*syscall.Stat_t).Uid != 0 || info.Mode() != 0o600 || readFile(t, file) != "root's own" || len(entries) != 1 {
		t.Errorf("the victim has %d files, and %v %v", len(entries), info.Mode(), info.Sys().(*syscall.Stat_t).Uid)
	}
}

// repeatUntilStopped does f over and over until the function that it returns is called.
func repeatUntilStopped(f func()) func() {
	stop := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				f()
				runtime.Gosched() // the others need the processor, too
			}
		}
	})
	return func() {
		close(stop)
		running.Wait()
	}
}

// TestSwappedFolder writes below a folder that is swapped for a link.
func TestSwappedFolder(t *testing.T) {
	a := newAttacked(t)
	h := open(t, startServer(t).config())
	dir, away := filepath.Join(a.home, "dir"), filepath.Join(a.home, "away")
	if err := os.Mkdir(away, 0o755); err != nil {
		t.Fatal(err)
	}
	stop := repeatUntilStopped(func() {
		os.Rename(away, dir)
		os.Rename(dir, away)
		os.Symlink(a.victim, dir)
		os.Remove(dir)
	})
	defer stop()
	n := 25
	if !conntest.WantsSlow() {
		n = 5
	}
	for i := range n {
		name := fmt.Sprint("f", i)
		errs := map[string]error{
			"write":   h.WriteFile(t.Context(), filepath.Join(dir, name), newFile([]byte("x"), nil)),
			"mkdir":   h.Mkdir(t.Context(), filepath.Join(dir, name), conn.Attr{Owner: "daemon"}),
			"setattr": h.SetAttr(t.Context(), filepath.Join(dir, "file"), conn.Attr{Mode: 0o666, Owner: "nobody"}, true),
			"remove":  h.Remove(t.Context(), filepath.Join(dir, "file"), true),
			"rename":  h.Rename(t.Context(), filepath.Join(dir, "file"), filepath.Join(dir, "moved")),
		}
		for what, err := range errs {
			if err == nil {
				t.Errorf("%s below a folder of another user was done", what)
			}
		}
	}
	a.checkVictim(t)
}

// TestSwappedOwnFolder works in a folder that belongs to the user who swaps it. That is done, but only there.
func TestSwappedOwnFolder(t *testing.T) {
	a := newAttacked(t)
	h := open(t, startServer(t).config())
	dir, away := filepath.Join(a.home, "dir"), filepath.Join(a.home, "away")
	file, own := filepath.Join(dir, "file"), conn.Attr{Mode: 0o777, Owner: "nobody"}
	changeAll := func() error {
		touch := conn.Command{Argv: []string{"touch", filepath.Join(dir, "touched")}, Trusts: conn.FoldersOf(file)}
		_, err := h.Run(t.Context(), touch)
		return errors.Join(err,
			h.WriteFile(t.Context(), file, newFile([]byte("x"), nil)),
			h.SetAttr(t.Context(), file, own, true),
			h.Rename(t.Context(), file, file+".moved"),
			h.Remove(t.Context(), file+".moved", true),
			h.Mkdir(t.Context(), filepath.Join(dir, "new", "below"), own),
			h.Mkdir(t.Context(), dir, own),
		)
	}
	if err := errors.Join(h.Mkdir(t.Context(), dir, own), changeAll()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"touched", "new"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Sys().(*syscall.Stat_t).Uid != 65534 {
			t.Errorf("%s does not belong to the owner of the folder: %v", name, err)
		}
	}
	link := filepath.Join(t.TempDir(), "root's link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{filepath.Join(link, "file"): "65534\n", filepath.Join(a.home, "file"): "0\n"} {
		if got, err := h.Query(t.Context(), conn.Command{Argv: []string{"id", "-u"}, Trusts: conn.FoldersOf(file)}); string(got.Stdout) != want {
			t.Errorf("a program that changes %s runs as %q, want %q: %v", file, got.Stdout, want, err)
		}
	}
	if err := errors.Join(os.Rename(dir, away), os.Symlink(a.victim, dir)); err != nil {
		t.Fatal(err)
	}
	if changeAll() == nil {
		t.Error("changes through a link to root's folder were done")
	}
	a.checkVictim(t)
	stop := repeatUntilStopped(func() {
		os.Remove(dir)
		os.Rename(away, dir)
		os.Rename(dir, away)
		os.Symlink(a.victim, dir)
	})
	defer stop()
	for range 10 {
		_ = changeAll() // some are done, and some are refused
	}
	for range 100 { // a rename enters two directories
		_ = h.Rename(t.Context(), file, file+".moved")
	}
	a.checkVictim(t)
}

// TestProgramOfAnotherUser finds the owner also behind root's link.
func TestProgramOfAnotherUser(t *testing.T) {
	a := newAttacked(t)
	h := open(t, startServer(t).config())
	program, link := filepath.Join(a.home, "id"), filepath.Join(a.victim, "id")
	if err := errors.Join(os.Symlink("/usr/bin/id", program), os.Symlink(program, link)); err != nil {
		t.Fatal(err)
	}
	for program, want := range map[string]string{program: "65534\n", link: "65534\n", "/usr/bin/id": "0\n"} {
		got, err := h.Query(t.Context(), conn.Command{Argv: []string{program, "-u"}, Trusts: []string{program}})
		if err != nil || string(got.Stdout) != want {
			t.Errorf("%s runs as %q, want %q: %v %s", program, got.Stdout, want, err, got.Stderr)
		}
	}
}

// TestSwappedFile writes files whose folder belongs to another user, who swaps
// whatever appears there.
func TestSwappedFile(t *testing.T) {
	a := newAttacked(t)
	h := open(t, startServer(t).config())
	stop := repeatUntilStopped(func() {
		entries, _ := os.ReadDir(a.home)
		for _, e := range entries {
			p := filepath.Join(a.home, e.Name())
			os.Remove(p)
			os.Symlink(filepath.Join(a.victim, "file"), p)
		}
	})
	defer stop()
	n := 25
	if !conntest.WantsSlow() {
		n = 5
	}
	swapped := 0
	for range n {
		path := filepath.Join(a.home, "f")
		f := newFile([]byte("x"), nil)
		f.Mode, f.Owner = 0o666, "nobody"
		err := h.WriteFile(t.Context(), path, f)
		if err != nil {
			swapped++
		}
		if err := h.SetAttr(t.Context(), path, conn.Attr{Mode: 0o666, Owner: "nobody"}, false); err != nil && errors.Is(err, conn.ErrUnreachable) {
			t.Fatal(err)
		}
	}
	t.Logf("%d of %d writes were found out to be attacked", swapped, n)
	a.checkVictim(t)
}
