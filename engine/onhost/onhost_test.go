package onhost

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

type question struct {
	Word string `json:"word"`
}

type reply struct {
	Word string `json:"word"`
	Exe  string `json:"exe"`
}

// verbs are those of the program that this test binary is on a host.
func verbs() []Verb {
	return []Verb{
		Define("echo", func(_ context.Context, root Root, q question) (reply, error) {
			exe, _ := os.Readlink("/proc/self/exe") // "" would fail the test
			return reply{Word: root.Path(q.Word), Exe: exe}, nil
		}),
		Define("missing", func(context.Context, Root, question) (reply, error) {
			_, err := os.Stat("/nonexistent")
			return reply{}, err
		}),
		Define("refused", func(context.Context, Root, question) (reply, error) {
			return reply{}, &Error{Code: "E_NO", Text: "no"}
		}),
		Define("panic", func(context.Context, Root, question) (reply, error) { panic("damaged") }),
	}
}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Command {
		os.Exit(Serve(context.Background(), verbs(), os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

func here(t *testing.T) conn.Host {
	t.Helper()
	h, err := local.Dial("node1")
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// onlyNamed is localhost without any other method.
type onlyNamed struct{ conn.Reader }

func (onlyNamed) Name() string { return "localhost" }

func TestFindOnLocalhostRunsNoScript(t *testing.T) {
	if tool, err := Find(t.Context(), onlyNamed{}); err != nil || !tool.Here || !tool.Installed() {
		t.Errorf("got %+v, %v, want the running binary", tool, err)
	}
}

// TestHere asks the running file, where the host is this machine.
func TestHere(t *testing.T) {
	tool, err := Find(t.Context(), here(t))
	if err != nil || !tool.Here || !tool.Installed() || tool.Fits() != nil {
		t.Fatalf("got %+v, %v", tool, err)
	}
	var r reply
	if err := tool.Ask(t.Context(), here(t), "echo", question{"hello"}, &r); err != nil || r.Word != "hello" {
		t.Errorf("got %+v, %v", r, err)
	}
	if err := tool.Ask(t.Context(), here(t), "missing", question{}, &r); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	var said *Error
	if err := tool.Do(t.Context(), here(t), nil, "refused", question{}, &r); !errors.As(err, &said) || said.Code != "E_NO" || said.Text != "no" {
		t.Errorf("a refusal: %v", err)
	}
	for _, err := range []error{
		tool.Ask(t.Context(), here(t), "panic", question{}, &r),
		Here(t.Context(), "panic", question{}, &r),
	} {
		if !errors.As(err, &said) || said.Code != Crashed || !strings.Contains(said.Text, "panic: damaged") {
			t.Errorf("a panic: %v", err)
		}
	}
	if err := Here(t.Context(), "echo", question{"hello"}, &r); err != nil || r.Word != "hello" {
		t.Errorf("got %+v, %v", r, err)
	}
}

// elsewhere is this machine in the role of another, on which dir is etcdplay's.
func elsewhere(t *testing.T, dir string) *Tool {
	t.Helper()
	own, err := runningProgram()
	if err != nil {
		t.Fatal(err)
	}
	return &Tool{Host: "other", send: own, path: filepath.Join(dir, "state", "bin", own.sum, "etcdplay"), parent: dir}
}

// TestElsewhere sends the program: for one question, of which nothing is left,
// and to stay.
func TestElsewhere(t *testing.T) {
	dir := t.TempDir()
	tool := elsewhere(t, dir)
	var r reply
	if err := tool.Ask(t.Context(), here(t), "echo", question{"hello"}, &r); err != nil || r.Word != "hello" || !strings.HasSuffix(r.Exe, " (deleted)") {
		t.Errorf("got %+v, %v; want a program without a name", r, err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("a question leaves %v, %v", left, err)
	}
	holders.Delete(tool.Host) // as in the next command
	var sent int64
	if err := tool.Do(t.Context(), here(t), func(done, _ int64) { sent = done }, "echo", question{"hello"}, &r); err != nil || r.Exe != tool.path {
		t.Errorf("got %+v, %v; want %s", r, err, tool.path)
	}
	info, err := os.Stat(tool.path)
	if err != nil || info.Mode().Perm() != 0o711 || info.Size() != sent {
		t.Errorf("installed: %v, %v, and told of %d bytes", info, err, sent)
	}
	sent = 0
	if err := tool.Ask(t.Context(), here(t), "echo", question{"hello"}, &r); err != nil || r.Exe != tool.path {
		t.Errorf("got %+v, %v; want %s", r, err, tool.path)
	}
	if err := tool.Do(t.Context(), here(t), func(done, _ int64) { sent = done }, "echo", question{"hello"}, &r); err != nil || sent != 0 {
		t.Errorf("sent again: %d bytes, %v", sent, err)
	}
}

// counting is a host that counts the bytes that it gets.
type counting struct {
	conn.Host
	bytes int64
}

func (c *counting) Query(ctx context.Context, cmd conn.Command) (conn.Result, error) {
	c.bytes += int64(len(cmd.Stdin))
	return c.Host.Query(ctx, cmd)
}

func (c *counting) WriteFile(ctx context.Context, path string, f conn.File) error {
	c.bytes += f.Size
	return c.Host.WriteFile(ctx, path, f)
}

// TestSentOnce sends the program compressed, and again only if the host no longer holds it.
func TestSentOnce(t *testing.T) {
	tool, host := elsewhere(t, t.TempDir()), &counting{Host: here(t)}
	tool.hasGzip = true
	info, err := os.Stat("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	ask := func(sends bool) {
		t.Helper()
		host.bytes = 0
		var r reply
		err := tool.Ask(t.Context(), host, "echo", question{"hello"}, &r)
		if err != nil || r.Word != "hello" || host.bytes > 1000 != sends || host.bytes > info.Size()*3/4 {
			t.Fatalf("got %+v, %v after %d bytes; want that it is sent compressed: %t", r, err, host.bytes, sends)
		}
	}
	hold := func(p heldProgram) { holders.Store(tool.Host, Tool{path: tool.path, holder: p}) }
	t.Cleanup(holders.Clear)
	tool.Host = host.Name()
	ask(true)
	ask(false)
	if found := findHeld(t.Context(), host); found == nil || found.path != tool.path {
		t.Errorf("got %+v, want the program that is held", found)
	}
	held, _ := tool.held()
	pid, _, _ := strings.Cut(string(held), " ")
	hold(heldProgram(pid + " of another file"))
	ask(true)
	hold(heldProgram("0" + held[len(pid):]))
	if findHeld(t.Context(), host) != nil {
		t.Error("a program is found that is no longer held")
	}
	if _, err := exec.LookPath("zstd"); err == nil {
		program, _ := tool.send.read() // the host compares its sum
		tool.hasGzip, tool.hasZstd, tool.send.zstd = false, true, string(zstd.EncodeTo(nil, program))
	}
	ask(true)

	for _, isHeld := range []bool{true, false} {
		host.bytes = 0
		var r reply
		err := errors.Join(tool.Provide(t.Context(), host, nil), tool.Do(t.Context(), host, func(int64, int64) {}, "echo", question{"hello"}, &r))
		if err != nil || r.Word != "hello" || (host.bytes == 0) != isHeld || tool.Installed() == isHeld {
			t.Errorf("held: %t: got %+v, %v after %d bytes", isHeld, r, err, host.bytes)
		}
		hold(heldProgram("0 gone"))
	}
}

// TestUnpack gives the verb a compressed text, whole and cut.
func TestUnpack(t *testing.T) {
	text := bytes.Repeat([]byte("text "), 100_000)
	packed := zstd.EncodeTo(nil, text)
	var out, said bytes.Buffer
	code := Serve(t.Context(), nil, []string{unpackVerb}, bytes.NewReader(packed), &out, &said)
	if code != 0 || !bytes.Equal(out.Bytes(), text) || said.String() != fmt.Sprintf("%x\n", sha256.Sum256(text)) {
		t.Errorf("got code %d, %d bytes, %q", code, out.Len(), &said)
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "file")) // which is synced meanwhile
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	code = Serve(t.Context(), nil, []string{unpackVerb}, bytes.NewReader(packed), file, &said)
	if got, err := os.ReadFile(file.Name()); code != 0 || err != nil || !bytes.Equal(got, text) {
		t.Errorf("to a file: got code %d, %d bytes, %v", code, len(got), err)
	}
	if code := Serve(t.Context(), nil, []string{unpackVerb}, bytes.NewReader(packed[:len(packed)-9]), &out, &said); code != 1 {
		t.Errorf("cut: got code %d, want 1", code)
	}
}

// TestOlderVersions installs the program on a host that has four others.
func TestOlderVersions(t *testing.T) {
	tool := elsewhere(t, t.TempDir())
	bin := filepath.Dir(filepath.Dir(tool.path))
	older := []string{strings.Repeat("a", 64), strings.Repeat("b", 64), strings.Repeat("c", 64), strings.Repeat("d", 64), "not-ours"}
	for i, name := range older {
		dir := filepath.Join(bin, name)
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/etcdplay", nil, 0o700), os.Chtimes(dir, time.Time{}, time.Now().AddDate(0, -i-1, 0))); err != nil {
			t.Fatal(err)
		}
	}
	if err := tool.Install(t.Context(), here(t), func(int64, int64) {}); err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false, false, true} {
		if _, err := os.Stat(filepath.Join(bin, older[i])); (err == nil) != want {
			t.Errorf("%s: got %v, want that it stays: %t", older[i], err, want)
		}
	}
}

// TestNotWhole cuts the program short on its way: it is not run.
func TestNotWhole(t *testing.T) {
	dir := t.TempDir()
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	own, err := runningProgram()
	if err != nil {
		t.Fatal(err)
	}
	res, err := here(t).Query(t.Context(), conn.Command{
		Argv:  []string{"/bin/sh", "-c", holdScript, "sh", dir, "cat", own.sum, Command, "echo", `{"v":1,"body":{}}`},
		Stdin: program[:len(program)/2],
	})
	if err != nil || res.ExitCode != 2 || len(res.Stdout) != 0 || !bytes.Contains(res.Stderr, []byte("was not received completely")) {
		t.Errorf("got %d, %s%s, %v", res.ExitCode, res.Stdout, res.Stderr, err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("it leaves %v, %v", left, err)
	}
}

// foreign is a host that gives this answer to the probe.
type foreign struct {
	conn.Host
	lines string
}

func (f foreign) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{Stdout: []byte(f.lines)}, nil
}

// TestMisfit finds a host that this program cannot run on, and says what to do.
func TestMisfit(t *testing.T) {
	answer := "Linux\nsparc64\n0\n/var/lib/etcdplay\n/var/lib\n\nboot\n1:1\nnone\n\n3.5.21\n"
	tool, err := Find(t.Context(), foreign{here(t), answer})
	if err != nil || tool.Here || tool.Installed() || tool.Etcdutl != "3.5.21" {
		t.Fatalf("got %+v, %v", tool, err)
	}
	want := "host node1 runs Linux on sparc64, but this etcdplay is built for"
	for _, err := range []error{
		tool.Fits(),
		tool.Ask(t.Context(), here(t), "echo", question{}, &reply{}),
		tool.Do(t.Context(), here(t), nil, "echo", question{}, &reply{}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) || !strings.HasSuffix(err.Error(), "Use an etcdplay binary built for that host") {
			t.Errorf("got %v", err)
		}
	}
	if why := WhyIncompatible(t.Context(), here(t)); why != "" {
		t.Errorf("this machine: got %q", why)
	}
	if _, err := Find(t.Context(), foreign{here(t), "sh: no\n"}); err == nil {
		t.Error("a host that says nothing of use is taken for one")
	}
}

// TestOtherArchitecture takes the program for a host of another architecture from the folder
// of this one.
func TestOtherArchitecture(t *testing.T) {
	arch, uname := "arm64", "aarch64"
	if runtime.GOARCH == arch {
		arch, uname = "amd64", "x86_64"
	}
	answer := "Linux\n" + uname + "\n0\n/var/lib/etcdplay\n/var/lib\n\nboot\n1:1\nnone\n\n\n"
	tool, err := Find(t.Context(), foreign{here(t), answer})
	if err != nil {
		t.Fatal(err)
	}
	if err := tool.Fits(); err == nil || !strings.Contains(err.Error(), "etcdplay-linux-"+arch+" does not exist. Put an etcdplay binary of the same version for linux/"+arch+" there") {
		t.Errorf("without a program for the host: got %v", err)
	}

	dir := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{runtime.GOARCH, arch} {
		if err := os.Symlink(self, filepath.Join(dir, "etcdplay-linux-"+arch)); err != nil {
			t.Fatal(err)
		}
	}
	own, err := runningProgram()
	if err != nil {
		t.Fatal(err)
	}
	if p, err := programFor(dir, "linux", runtime.GOARCH); err != nil || p.sum != own.sum {
		t.Errorf("a program for the host: got %+v, %v", p, err)
	}
	if _, err := programFor(dir, "linux", arch); err == nil || !strings.Contains(err.Error(), "is built for linux/"+runtime.GOARCH) {
		t.Errorf("a program for another host: got %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "etcdplay-linux-s390x"), []byte("text"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := programFor(dir, "linux", "s390x"); err == nil || !strings.Contains(err.Error(), "is not an etcdplay binary") {
		t.Errorf("a text file: got %v", err)
	}
}

// TestServeRefuses gives calls that are not of this program.
func TestServeRefuses(t *testing.T) {
	for _, args := range [][]string{
		nil, {"echo", "{}", "more"}, {"echo", "text"}, {"echo", `{"v":2,"body":{}}`}, {"none", `{"v":1,"body":{}}`},
	} {
		var out, errs bytes.Buffer
		if code := Serve(t.Context(), verbs(), args, strings.NewReader(""), &out, &errs); code != 2 || out.Len() != 0 || errs.Len() == 0 {
			t.Errorf("%q: code %d, %s%s", args, code, &out, &errs)
		}
	}
	var out bytes.Buffer
	if code := Serve(t.Context(), verbs(), []string{"echo"}, strings.NewReader(`{"v":1,"body":{"wrod":"x"}}`), &out, &out); code != 1 || !strings.Contains(out.String(), "unknown field") {
		t.Errorf("a misspelt field: code %d, %s", code, &out)
	}
}

// userID is that of the login. Only root can give a file to another user.
var userID = cmp.Or(os.Geteuid(), 4711)

// asUser is this machine for a login that is not root, with this home directory.
type asUser struct {
	conn.Host
	home string
}

func (u asUser) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	prelude := fmt.Sprintf("HOME=%s; id() { echo %d; }; openssl() { echo >>%[1]s/sums; command openssl \"$@\"; }\n", u.home, userID)
	c.Argv = append([]string{c.Argv[0], c.Argv[1], prelude + c.Argv[2]}, c.Argv[3:]...)
	return u.Host.Query(ctx, c)
}

// TestInstalledIsReadOnce computes the sum of the installed program once, and again only after
// the file was changed.
func TestInstalledIsReadOnce(t *testing.T) {
	dir := t.TempDir()
	host := asUser{here(t), dir}
	content := []byte("program")
	sum := fmt.Sprintf("%x", sha256.Sum256(content))
	m, err := observeMachine(t.Context(), host, "/none", sum)
	if err != nil || m.installed != "none" {
		t.Fatalf("got %+v, %v", m, err)
	}
	put := func(content []byte) {
		t.Helper()
		err := errors.Join(os.MkdirAll(filepath.Dir(m.installedProgram), 0o700), os.WriteFile(m.installedProgram, content, 0o700), os.Chown(m.installedProgram, userID, -1))
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		content string
		sums    int
		whole   bool
	}{{"program", 1, true}, {"", 1, true}, {"damaged", 2, false}, {"", 3, false}, {"program", 4, true}, {"", 4, true}} {
		if c.content != "" {
			put([]byte(c.content))
		}
		m, err := observeMachine(t.Context(), host, "/none", sum)
		read, _ := os.ReadFile(dir + "/sums") // missing means none
		if err != nil || strings.HasPrefix(m.installed, sum) != c.whole || len(read) != c.sums {
			t.Errorf("%+v: got %s after %d sums, %v", c, m.installed, len(read), err)
		}
	}
}
