package ssh_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// openBoth returns this machine twice: through the shell, and as package local reaches it.
func openBoth(t *testing.T) (shell *ssh.Host, direct conn.Host) {
	t.Helper()
	if os.Geteuid() != 0 {
		skipNotRoot(t)
	}
	direct, err := local.Dial("direct")
	if err != nil {
		t.Fatal(err)
	}
	return open(t, startServer(t).config()), direct
}

// kindOf returns what a caller can distinguish of an error.
func kindOf(err error) string {
	var errno syscall.Errno
	switch {
	case err == nil:
		return "done"
	case errors.Is(err, conn.ErrOutcomeUnknown):
		return "unknown"
	case errors.Is(err, conn.ErrUnsafe):
		return "unsafe"
	case errors.Is(err, fs.ErrNotExist):
		return "missing"
	case errors.As(err, &errno):
		return errno.Error()
	}
	return "failed"
}

// TestShellReads compares what the shell reads with what system calls read.
func TestShellReads(t *testing.T) {
	t.Parallel()
	shell, direct := openBoth(t)
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, d := range []string{"dir", "many", "sticky", "locked"} {
		if err := os.Mkdir(at(d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 600 {
		writeFile(t, at("many/"+strconv.Itoa(i)), "")
	}
	writeFile(t, at("dir/it's a \"$file\"\n`with` \\ all"), "text\n\x00")
	writeFile(t, at("perm"), "")
	if err := errors.Join(
		os.Symlink("dir", at("link")), os.Symlink("loop", at("loop")), os.Symlink("none/where", at("dangling")),
		syscall.Mkfifo(at("pipe"), 0o600), os.Chmod(at("sticky"), 0o777|fs.ModeSticky|fs.ModeSetgid), os.Lchown(at("link"), 4321, 54321),
	); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, name := range []string{
		"dir", "dir/it's a \"$file\"\n`with` \\ all", "many", "sticky", "perm", "perm/below", "link", "loop", "loop/below", "dangling", "dangling/below",
		"pipe", "none", "none/below", strings.Repeat("n", 300), strings.Repeat("n/", 3000) + "n",
	} {
		paths = append(paths, at(name))
	}
	paths = append(paths, "/", "/proc/self/mountinfo/none", "/proc/version", "/dev/null", "/usr/share", "/usr")
	ask := func(h conn.Host, together bool) (all []*conn.Glance) {
		for _, p := range paths {
			for _, what := range []conn.GlanceKind{conn.Stat, conn.ReadDir, conn.ReadFile} {
				if what != conn.ReadDir || p != "/" { // other tests write to /tmp
					all = append(all, &conn.Glance{What: what, Path: p})
				}
			}
		}
		if together {
			conn.LookAt(t.Context(), h, all...)
			return all
		}
		for _, g := range all {
			g.Take(t.Context(), h)
		}
		return all
	}
	for _, together := range []bool{true, false} {
		want, got := ask(direct, false), ask(shell, together)
		for i, w := range want {
			g := got[i]
			if kindOf(g.Err) != kindOf(w.Err) || string(g.Data) != string(w.Data) || !reflect.DeepEqual(g.Info, w.Info) || !slices.Equal(g.Infos, w.Infos) {
				t.Errorf("look %d at %.200q, together %v: got %+v, want %+v", g.What, g.Path, together, g, w)
			}
		}
	}
	for _, p := range []string{"/", "/proc", dir, at("none/below"), at("link")} {
		want, err1 := direct.FreeBytes(t.Context(), p)
		got, err2 := shell.FreeBytes(t.Context(), p)
		if diff := int64(got - want); kindOf(err1) != kindOf(err2) || max(diff, -diff) > 1<<30 { // other tests write, too
			t.Errorf("free bytes at %s: got %d, %v, want %d, %v", p, got, err2, want, err1)
		}
	}
}

// describe lists everything below dir with its mode, owner and content.
func describe(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(path)
		}
		owner := info.Sys().(*syscall.Stat_t)
		fmt.Fprintf(&b, "%s %v %d:%d %q\n", strings.TrimPrefix(path, dir), info.Mode(), owner.Uid, owner.Gid, content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// TestShellChanges compares what the shell changes, and how it fails, with system calls.
func TestShellChanges(t *testing.T) {
	t.Parallel()
	shell, direct := openBoth(t)
	disk := t.TempDir()
	memory := otherFS(t, disk) // where a sync takes no time
	steps := make(map[string]func(h conn.Host, at func(string) string) error)
	attrs := []conn.Attr{{}, {Mode: 0o711, Group: "12345"}, {Owner: "no-such-user"}, {Mode: 0o700}, {Owner: "nobody", Group: "no-such-group"}}
	for i, p := range []string{"new", "theirs", "link", "dir", "none/new", "theirs/new", "shared/new", "group/new", "stranger/new", "setgid/new", "it's\n\\a \"$file\""} {
		for _, a := range []conn.Attr{attrs[i%len(attrs)], {Mode: 0o640, Owner: "nobody", Group: "65534"}} {
			name := fmt.Sprint(p, " ", a)
			steps["write "+name] = func(h conn.Host, at func(string) string) error {
				f := newFile([]byte("it's new\n\\'\t$x `y`\n\n"), nil)
				f.Attr = a
				return h.WriteFile(t.Context(), at(p), f)
			}
			steps["mkdir "+name] = func(h conn.Host, at func(string) string) error { return h.Mkdir(t.Context(), at(p), a) }
			steps["mkdirs "+name] = func(h conn.Host, at func(string) string) error { return h.Mkdir(t.Context(), at(p+"/a/b"), a) }
			steps["setattr "+name] = func(h conn.Host, at func(string) string) error {
				return h.SetAttr(t.Context(), at(p), a, i%2 == 0)
			}
		}
	}
	for _, p := range []string{"theirs", "link", "dangling", "dir", "dir/full", "none", "theirs/none", "shared/file", "stranger/file", "pipe"} {
		for _, recursive := range []bool{false, true} {
			steps[fmt.Sprint("remove ", p, " ", recursive)] = func(h conn.Host, at func(string) string) error { return h.Remove(t.Context(), at(p), recursive) }
		}
		for _, to := range []string{"new", "dir", "dangling", "none/new", "shared/new", disk + "/new"} {
			steps["rename "+p+" to "+to] = func(h conn.Host, at func(string) string) error { return h.Rename(t.Context(), at(p), at(to)) }
		}
	}
	for name, do := range steps {
		var before string
		var after [2]string
		var errs [2]error
		for i, h := range []conn.Host{direct, shell} {
			dir, err := os.MkdirTemp(memory, "")
			if err != nil {
				t.Fatal(err)
			}
			at := func(name string) string {
				if filepath.IsAbs(name) {
					return name
				}
				return filepath.Join(dir, name)
			}
			if err := os.Chmod(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			for _, d := range []string{"dir/full", "shared", "group", "stranger", "setgid"} {
				if err := os.MkdirAll(at(d), 0o755); err != nil {
					t.Fatal(err)
				}
				writeFile(t, at(d+"/file"), d)
			}
			writeFile(t, at("theirs"), "old")
			if err := errors.Join(
				os.Symlink("theirs", at("link")), os.Symlink("none/where", at("dangling")), syscall.Mkfifo(at("pipe"), 0o600),
				os.Chown(at("theirs"), 65534, 4321), os.Chmod(at("theirs"), 0o604|fs.ModeSetuid), os.Chmod(at("shared"), 0o777),
				os.Chown(at("group"), 0, 4321), os.Chmod(at("group"), 0o775), os.Chown(at("stranger"), 4321, 0),
				os.Chown(at("setgid"), 0, 4321), os.Chmod(at("setgid"), 0o755|fs.ModeSetgid),
			); err != nil {
				t.Fatal(err)
			}
			before = describe(t, dir)
			errs[i] = do(h, at)
			after[i] = describe(t, dir)
		}
		// The shell works with paths, so it makes no folder where another user could swap it.
		isMkdir := strings.HasPrefix(name, "mkdir")
		isOpen := isMkdir && (strings.Contains(name, " shared/") || strings.Contains(name, " group/") || strings.Contains(name, " stranger/"))
		switch got, want := errs[1], errs[0]; {
		case isOpen && !errors.Is(got, conn.ErrUnsafe):
			t.Errorf("%s: got %v, want %v", name, got, conn.ErrUnsafe)
		case !isOpen && (got == nil) != (want == nil):
			t.Errorf("%s: got %v, want %v", name, got, want)
		case strings.HasPrefix(name, "mkdirs setgid/") && got == nil: // as with mkdir -p, parents inherit the group
			if !strings.Contains(after[1], "/setgid/new/a dgrwxr-xr-x 0:4321") {
				t.Errorf("%s: got\n%s", name, after[1])
			}
		case got == nil && after[1] != after[0]:
			t.Errorf("%s: got\n%s\nwant\n%s", name, after[1], after[0])
		case isMkdir && errors.Is(got, conn.ErrOutcomeUnknown): // the folder was made, and its owner does not exist
		case got != nil && after[1] != before:
			t.Errorf("%s failed with %v, and left\n%s\nof\n%s", name, got, after[1], before)
		}
	}
}

// TestShellQueries compares the programs that the shell runs with those that Go starts.
func TestShellQueries(t *testing.T) {
	t.Parallel()
	shell, direct := openBoth(t)
	dir := t.TempDir()
	sh := func(script string) conn.Command {
		return conn.Command{Argv: []string{"sh", "-c", script}, Env: map[string]string{"A": "b c=d\n"}, Dir: dir}
	}
	late := sh("(sleep 0.1; echo late) &")
	for _, c := range []conn.Command{
		sh("echo out; echo err >&2; exit 3"),
		sh("kill -9 $$"),
		sh("env | sort; pwd; umask; cat; trap"),
		sh("head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2"),
		late,
		sh("exec >&- 2>&-; sleep 0.1; exit 4"),
		{Argv: []string{"no-such-program"}},
		{Argv: []string{"/no/such/program"}},
		{Argv: []string{"no=program"}},
		{Argv: []string{"true"}, Dir: filepath.Join(dir, "none")},
		{Argv: []string{"cat"}, Stdin: []byte("by a shell")},
	} {
		want, err1 := direct.Query(t.Context(), c)
		// Go waits only briefly for the output of a grandchild, which a busy machine may run too late.
		for try := 0; try < 5 && slices.Equal(c.Argv, late.Argv) && len(want.Stdout) == 0; try++ {
			want, err1 = direct.Query(t.Context(), c)
		}
		got, err2 := shell.Query(t.Context(), c)
		if got.ExitCode != want.ExitCode || got.Truncated != want.Truncated || !bytes.Equal(got.Stdout, want.Stdout) || !bytes.Equal(got.Stderr, want.Stderr) || kindOf(err1) != kindOf(err2) {
			t.Errorf("%q: got %d %.300q %.300q, %v, want %d %.300q %.300q, %v", c.Argv, got.ExitCode, got.Stdout, got.Stderr, err2, want.ExitCode, want.Stdout, want.Stderr, err1)
		}
	}
	// No program gets a descriptor of the connection. ls has 3 for the folder.
	if got, err := shell.Query(t.Context(), conn.Command{Argv: []string{"ls", "/proc/self/fd"}}); err != nil || string(got.Stdout) != "0\n1\n2\n3\n" {
		t.Errorf("a program has the descriptors %q, %v", got.Stdout, err)
	}
}

// TestQueryCancelled ends the context of a query: its program must be killed.
func TestQueryCancelled(t *testing.T) {
	t.Parallel()
	h, dir := open(t, startServer(t).config()), t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	file := filepath.Join(dir, "pid")
	go func() {
		for !exists(file) {
			time.Sleep(time.Millisecond)
		}
		_ = h.Connect(ctx) // a round trip, after which what was printed before has arrived
		cancel()
	}()
	if _, err := h.Query(ctx, conn.Command{Argv: []string{"sh", "-c", "echo $$ >new; mv new pid; sleep 100"}, Dir: dir}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want that it was cancelled", err)
	}
	process := "/proc/" + strings.TrimSpace(readFile(t, file))
	for deadline := time.Now().Add(20 * time.Second); exists(process); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("a program goes on after its query was cancelled")
		}
	}
}

// findShell returns the process ID of the only shell that h has.
func findShell(t *testing.T, h *ssh.Host) int {
	t.Helper()
	pid, err := ssh.Script(t.Context(), h, "printf %s $$")
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func signal(t *testing.T, pid int, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, s); err != nil {
		t.Error(err)
	}
}

// TestShellKilled kills the shell before and during a read.
func TestShellKilled(t *testing.T) {
	t.Parallel()
	h := open(t, startServer(t).config())
	w := ssh.Watch(h)
	for _, moment := range []string{"idle", "at work"} {
		pid := findShell(t, h)
		if moment == "idle" {
			signal(t, pid, syscall.SIGKILL)
		} else {
			signal(t, pid, syscall.SIGSTOP)
			sent := w.Sent.Load()
			go func() {
				for w.Sent.Load() == sent {
					time.Sleep(time.Millisecond)
				}
				signal(t, pid, syscall.SIGKILL)
			}()
		}
		if info, err := h.Stat(t.Context(), "/etc"); err != nil || !info.Mode.IsDir() {
			t.Errorf("a read while the shell is killed, %s: got %v, %v", moment, info, err)
		}
	}
}

// TestChangeLost loses the process of a change, or its connection, between the request and
// the answer. What is said of the change must be true.
func TestChangeLost(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		skipNotRoot(t) // the ledger of another user is elsewhere
	}
	s := startServer(t)
	other := open(t, s.config())
	t.Run("killed", func(t *testing.T) {
		// The program kills the process that records its outcome.
		dir := t.TempDir()
		_, err := open(t, s.config()).Run(t.Context(), conn.Command{Argv: []string{"sh", "-c", ": >done; kill -9 $PPID"}, Dir: dir})
		if !errors.Is(err, conn.ErrOutcomeUnknown) || !strings.Contains(err.Error(), "killed") || !exists(filepath.Join(dir, "done")) {
			t.Errorf("got %v, want an unknown outcome of a program that has run", err)
		}
	})
	t.Run("disconnected", func(t *testing.T) {
		release, err := ssh.Turn(t.Context(), other)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(release)
		h, p := openProxied(t, s)
		dir, done := t.TempDir(), make(chan error, 1)
		writeFile(t, filepath.Join(dir, "old"), "")
		before := countEntries(t, other)
		go func() { done <- h.Rename(t.Context(), filepath.Join(dir, "old"), filepath.Join(dir, "new")) }()
		for deadline := time.Now().Add(time.Minute); countEntries(t, other) == before; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the change did not begin")
			}
		}
		p.cut()
		time.Sleep(100 * time.Millisecond) // a shell may ask for the outcome before it is there
		release()
		if err := <-done; err != nil || !exists(filepath.Join(dir, "new")) {
			t.Errorf("got %v, want that the file was renamed without the connection", err)
		}
	})
	t.Run("cancelled", func(t *testing.T) {
		h, dir := open(t, s.config()), t.TempDir()
		writeFile(t, filepath.Join(dir, "old"), "")
		pid := findShell(t, h)
		signal(t, pid, syscall.SIGSTOP)
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		err := h.Rename(ctx, filepath.Join(dir, "old"), filepath.Join(dir, "new"))
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, conn.ErrOutcomeUnknown) {
			t.Errorf("got %v, want that nothing was done in time", err)
		}
		signal(t, pid, syscall.SIGCONT)
		for deadline := time.Now().Add(time.Minute); exists(fmt.Sprintf("/proc/%d", pid)); time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the shell does not end with its connection")
			}
		}
		if !exists(filepath.Join(dir, "old")) {
			t.Error("the shell made a change that was cancelled")
		}
	})
}

// countEntries counts the changes in the ledger of root.
func countEntries(t *testing.T, h *ssh.Host) (n int) {
	t.Helper()
	all, err := h.ReadDir(t.Context(), "/run/etcdplay")
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if len(filepath.Base(i.Path)) == 32 {
			n++
		}
	}
	return n
}
