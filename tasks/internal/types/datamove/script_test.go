package datamove

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// disks is a host with the data directories /a and /b. /a has the data at first.
type disks struct {
	t     *testing.T
	root  string
	moves int
}

func newDisks(t *testing.T) *disks {
	d := &disks{t: t, root: t.TempDir()}
	d.write("a/member/snap/db", "first")
	d.write("a/member/wal/0.wal", "entries")
	d.write("b/member", "the marker")
	return d
}

func (d *disks) write(file, text string) {
	d.t.Helper()
	file = filepath.Join(d.root, file)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		d.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// database returns what etcd would find in a data directory; "" if nothing.
func (d *disks) database(dir string) string {
	text, _ := os.ReadFile(filepath.Join(d.root, dir, "member/snap/db"))
	return string(text)
}

// noSync saves time. A process that is killed loses nothing from the page cache.
const noSync = "sync() { :; }\n"

// move runs the script after prelude, whose functions can stand in for programs.
func (d *disks) move(from, to, prelude string) (string, error) {
	d.moves++
	earlier := ""
	if found, _ := filepath.Glob(filepath.Join(d.root, to, "member.moved-*")); len(found) > 0 { // the pattern is right
		earlier = filepath.Base(found[len(found)-1])
	}
	argv := shell(noSync+prelude+"\n"+moveScript, "/"+from, "/"+to, "member.copy", fmt.Sprint("member.moved-", d.moves), "the marker", earlier, "/a").Argv
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "SANDBOX_ROOT="+d.root)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// finish moves the data, and expects it in to, a marker in from, and no staging directory.
func (d *disks) finish(from, to, want string) {
	d.t.Helper()
	if out, err := d.move(from, to, ""); err != nil {
		d.t.Fatalf("%s -> %s: %v: %s", from, to, err, out)
	}
	marker, err := os.Stat(filepath.Join(d.root, from, "member"))
	staging, _ := filepath.Glob(filepath.Join(d.root, "*/member.copy")) // the pattern is right
	if got := d.database(to); got != want || err != nil || marker.IsDir() || len(staging) > 0 {
		d.t.Fatalf("%s -> %s: got the database %q, want %q; marker: %v, %v; staging: %v", from, to, got, want, marker, err, staging)
	}
}

// killBefore returns a prelude that kills the script before its nth call of a program that changes files.
func killBefore(n int) string {
	prelude := "calls=0\n"
	for _, program := range []string{"cp", "mv", "rm", "mkdir"} {
		prelude += fmt.Sprintf("%[1]s() { calls=$((calls + 1)); [ $calls != %[2]d ] || kill -9 $$; command %[1]s \"$@\"; }\n", program, n)
	}
	return prelude
}

// TestScriptKilled kills a move and both kinds of way back before each change, and then goes on in either direction.
func TestScriptKilled(t *testing.T) {
	conntest.SkipSlow(t, "runs the script some hundred times")
	for name, c := range map[string]struct{ from, to, current string }{
		"forward":          {"a", "b", "first"},
		"back unchanged":   {"b", "a", "first"},
		"back after write": {"b", "a", "second"},
	} {
		for _, then := range [][2]string{{"a", "b"}, {"b", "a"}} {
			t.Run(name+", then to "+then[1], func(t *testing.T) {
				for n := 1; ; n++ {
					d := newDisks(t)
					if c.from == "b" {
						d.finish("a", "b", "first")
						d.write("b/member/snap/db", c.current)
					}
					out, err := d.move(c.from, c.to, killBefore(n))
					if err == nil && n > 7 {
						return
					}
					if err == nil || !strings.Contains(err.Error(), "killed") {
						t.Fatalf("point %d: got %v, want to be killed: %s", n, err, out)
					}
					if visible := d.database("a") + d.database("b"); visible != "" && visible != c.current {
						t.Fatalf("point %d: etcd could start with %q, want only %q", n, visible, c.current)
					}
					d.finish(then[0], then[1], c.current)
				}
			})
		}
	}
}

func TestScriptRefuses(t *testing.T) {
	const after = `cp() { command cp "$@" && `
	for name, c := range map[string]struct{ prelude, want string }{
		"other content":  {after + `printf F | dd of=copy/snap/db conv=notrunc status=none; }`, "differs"},
		"other mode":     {after + `chmod 644 copy/snap/db; }`, "differs"},
		"a missing file": {after + `rm copy/wal/0.wal; }`, "differs"},
		"a full disk":    {after + `echo No space left >&2 && false; }`, "No space left"},
		"etcd runs":      {`exec 7<"$SANDBOX_ROOT/a/member/snap/db"; flock 7`, "has locked"},
		"data in both":   {`rm "$SANDBOX_ROOT/b/member"; mkdir "$SANDBOX_ROOT/b/member"`, "both"},
		"a link":         {`mv "$SANDBOX_ROOT/b" "$SANDBOX_ROOT/c"; ln -s c "$SANDBOX_ROOT/b"`, "symbolic link"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisks(t)
			if out, err := d.move("a", "b", c.prelude); err == nil || !strings.Contains(out, c.want) {
				t.Errorf("got %v: %s, want %q", err, out, c.want)
			}
			left, _ := filepath.Glob(filepath.Join(d.root, "*/member.*")) // the pattern is right
			if d.database("a") != "first" || len(left) > 0 {
				t.Errorf("got the database %q and the leftovers %v, want no change", d.database("a"), left)
			}
		})
	}
}

// TestScriptWithoutNewDisk holds that the original, which may be stale, is not used if the new disk is missing.
func TestScriptWithoutNewDisk(t *testing.T) {
	d := newDisks(t)
	d.finish("a", "b", "first")
	if out, err := d.move("b", "a", `rm -r "$SANDBOX_ROOT/b"`); err == nil || d.database("a") != "" {
		t.Errorf("got %v: %s, and the database %q, want a failure and no database", err, out, d.database("a"))
	}
}

// TestRestoreRecordMovesAlong matters because check warns of a new cluster ID unless that record explains it.
func TestRestoreRecordMovesAlong(t *testing.T) {
	d := newDisks(t)
	expectRecord := func(dir string) {
		t.Helper()
		if got, err := os.ReadFile(filepath.Join(d.root, dir, "member/RESTORED.json")); string(got) != "of this data" {
			t.Errorf("in %s: got %q, %v, want the record of this data", dir, got, err)
		}
	}
	d.write("a/RESTORED.json", "of this data")
	d.finish("a", "b", "first")
	expectRecord("b")

	d.write("b/RESTORED.json", "of earlier data")
	d.finish("b", "a", "first")
	expectRecord("a")
}
