package program_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/program"
)

// machine is this machine, with one unit that starts etcd.
type machine struct {
	conn.Host
	file    string // of the unit
	command []string
	pid     int
	killAt  int // the step of a script before which it is killed; 0 for none
}

func (m *machine) Unit(_ context.Context, name string) (conn.Unit, error) {
	u := conn.Unit{Name: name, LoadState: "loaded", ActiveState: "inactive", FragmentPath: m.file, ExecStart: [][]string{m.command}}
	if m.pid > 0 {
		u.ActiveState, u.MainPID = "active", m.pid
	}
	return u, nil
}

// Units is systemd, of which a task may only want that it reads its files again.
func (m *machine) Units() conn.Units { return units{} }

type units struct{ conn.Units }

func (units) Reload(context.Context) error { return nil }

// killed makes a shell kill itself before its step number $killAt that changes a file.
const killed = `
step() { n=$((${n:-0} + 1)); [ "$n" != "$killAt" ] || kill -9 $$; }
ln() { step; command ln "$@"; }
mv() { step; command mv "$@"; }
cp() { step; command cp "$@"; }
rm() { step; command rm "$@"; }
`

func (m *machine) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	if m.killAt == 0 {
		return m.Host.Run(ctx, c)
	}
	c.Argv = slices.Clone(c.Argv)
	c.Argv[2] = strings.Replace(killed, "$killAt", string(rune('0'+m.killAt)), 1) + c.Argv[2]
	r, err := m.Host.Run(ctx, c)
	if r.ExitCode == 128+9 {
		err = errKilled
	}
	return r, err
}

var errKilled = errors.New("killed")

// newMachine returns this machine with a unit for this command.
func newMachine(t *testing.T, command ...string) *machine {
	t.Helper()
	host, err := local.Dial("n1")
	if err != nil {
		t.Fatal(err)
	}
	unit := filepath.Join(t.TempDir(), "etcd.service")
	write(t, unit, "[Service]\nExecStart="+strings.Join(command, " ")+"\n")
	return &machine{Host: host, file: unit, command: command}
}

func write(t testing.TB, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

// tree writes a tree of files, of which each line is a path, and the version of the program there
// or " -> " and the target of a link. / is dir.
func tree(t *testing.T, dir, lines string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		name, target, isLink := strings.Cut(strings.TrimSpace(line), " -> ")
		name, version, _ := strings.Cut(name, " ")
		if !isLink {
			write(t, dir+name, string(stub(t, version)))
			continue
		}
		if strings.HasPrefix(target, "/") {
			target = dir + target
		}
		if err := os.MkdirAll(filepath.Dir(dir+name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(target, dir+name); err != nil {
			t.Fatal(err)
		}
	}
}

// list returns a tree as tree takes it.
func list(t testing.TB, dir string) string {
	t.Helper()
	var all []string
	err := filepath.Walk(dir, func(file string, info os.FileInfo, err error) error {
		if err != nil || info.IsDir() {
			return err
		}
		text := strings.TrimPrefix(file, dir)
		if target, err := os.Readlink(file); err == nil {
			text += " -> " + strings.TrimPrefix(target, dir)
		} else if content, err := os.ReadFile(file); err == nil {
			_, version, _ := strings.Cut(string(content), "etcd Version: ")
			text += " " + strings.TrimSpace(version)
		}
		all = append(all, text)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(all, "\n")
}

func look(host conn.Host, kept *engine.Kept) engine.Look {
	return engine.Look{
		Host: host, Cluster: engine.Cluster{Unit: "etcd.service"}, RunID: "20261122T095500Z-7f3a", Kept: kept,
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}
}

// run runs a task like the engine does. It returns its results and what it says of itself.
func run(t *testing.T, typ *engine.Type, host conn.Host, kept *engine.Kept, given map[string]cty.Value) (results map[string]cty.Value, summary string, err error) {
	t.Helper()
	args, l := enginetest.Args(typ, given), look(host, kept)
	if err := typ.Check(args); err != nil {
		return nil, "", err
	}
	s, err := typ.Observe(t.Context(), l, args)
	if err != nil {
		return nil, "", err
	}
	w := &world.World{}
	planned, r := typ.Plan(engine.Planning{World: w, Host: "n1", Cluster: l.Cluster, RunID: l.RunID}, args, s)
	if v := typ.Guard("n1", args, s, w); !v.OK() {
		for _, c := range v.Checks {
			return nil, planned.Summary, errors.New(c.Text + ". " + c.Help)
		}
	}
	if planned.Needed {
		if r, err = typ.Apply(t.Context(), engine.Hands{Look: l, Host: host}, args, s); err != nil {
			return nil, planned.Summary, err
		}
	}
	return r.AsValueMap(), planned.Summary, typ.Verify(t.Context(), l, args, r)
}

func install(version, source string) map[string]cty.Value {
	args := map[string]cty.Value{"version": cty.StringVal(version)}
	if source != "" {
		args["source"] = cty.StringVal(source)
	}
	return args
}

// layouts are ways in which hosts have etcd, and what they have after an upgrade from 3.5.35 to
// 3.6.16.
var layouts = map[string]struct{ program, before, after string }{
	"program": {
		"/bin/etcd",
		"/bin/etcd 3.5.35\n/bin/etcdctl 3.5.35",
		"/bin/etcd 3.6.16\n/bin/etcd-3.5.35.old 3.5.35\n/bin/etcdctl 3.5.35",
	},
	"link to a version": {
		"/bin/etcd",
		"/bin/etcd -> ../opt/v3.5.35/etcd\n/opt/v3.5.35/etcd 3.5.35",
		"/bin/etcd -> ../opt/v3.6.16/etcd\n/bin/etcd-3.5.35.old -> ../opt/v3.5.35/etcd\n/opt/v3.5.35/etcd 3.5.35\n/opt/v3.6.16/etcd 3.6.16",
	},
	"folder that is a link to a version": {
		"/opt/current/etcd",
		"/opt/current -> /opt/etcd-v3.5.35-linux\n/opt/etcd-v3.5.35-linux/etcd 3.5.35\n/opt/etcd-v3.5.35-linux/etcdctl 3.5.35",
		"/opt/current -> /opt/etcd-v3.6.16-linux\n/opt/current-3.5.35.old -> /opt/etcd-v3.5.35-linux\n" +
			"/opt/etcd-v3.5.35-linux/etcd 3.5.35\n/opt/etcd-v3.5.35-linux/etcdctl 3.5.35\n" +
			"/opt/etcd-v3.6.16-linux/etcd 3.6.16\n/opt/etcd-v3.6.16-linux/etcdctl 3.5.35",
	},
	"link to what others use": {
		"/bin/etcd",
		"/bin/etcd -> /shared/etcd\n/shared/etcd 3.5.35",
		"/bin/etcd 3.6.16\n/bin/etcd-3.5.35.old -> /shared/etcd\n/shared/etcd 3.5.35",
	},
}

// TestLayouts holds that an undo leaves the programs of each layout as they were, and what stays
// after the end.
func TestLayouts(t *testing.T) {
	source := t.TempDir() + "/etcd"
	write(t, source, string(stub(t, "3.6.16")))
	for name, c := range layouts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			tree(t, dir, c.before)
			host := newMachine(t, dir+c.program)
			for _, finish := range []*engine.Type{program.Undo(), program.Done()} {
				if _, _, err := run(t, program.Program(), host, nil, install("3.6.16", source)); err != nil {
					t.Fatal(err)
				}
				if _, _, err := run(t, finish, host, nil, nil); err != nil {
					t.Fatal(err)
				}
				switch got := list(t, dir); {
				case finish.Name == "etcd_program_done" && got != c.after:
					t.Errorf("at the end, got\n%s\nwant\n%s", got, c.after)
				case finish.Name == "etcd_program_undo" && withoutNew(got) != c.before:
					t.Errorf("after the undo, got\n%s\nwant\n%s", got, c.before)
				}
			}
		})
	}
}

// unwritable is a host that takes no file.
type unwritable struct{ *machine }

func (unwritable) WriteFile(context.Context, string, conn.File) error {
	return errors.New("sent again")
}

// TestSend installs nothing, and spares the installation its copy, unless that has changed since.
func TestSend(t *testing.T) {
	source, dir := t.TempDir()+"/etcd", t.TempDir()
	write(t, source, string(stub(t, "3.6.16")))
	tree(t, dir, layouts["program"].before)
	host, args := newMachine(t, dir+"/bin/etcd"), install("3.6.16", source)
	for _, already := range []bool{false, true} {
		enginetest.Run(t, program.Send(), enginetest.Case{
			Host: host, Cluster: engine.Cluster{Unit: "etcd.service"}, Args: args, Already: already,
			Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
		})
	}
	if got, want := list(t, dir), "/bin/etcd 3.5.35\n/bin/etcd-3.6.16.new 3.6.16\n/bin/etcdctl 3.5.35"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	write(t, dir+"/bin/etcd-3.6.16.new", string(stub(t, "3.6.16"))+"\n")
	if _, _, err := run(t, program.Program(), unwritable{host}, nil, args); err == nil {
		t.Error("a copy that has changed was installed")
	}
	if _, _, err := run(t, program.Send(), host, nil, args); err != nil {
		t.Fatal(err)
	}
	if _, _, err := run(t, program.Program(), unwritable{host}, nil, args); err != nil || !strings.HasPrefix(list(t, dir), "/bin/etcd 3.6.16") {
		t.Errorf("got %v, and\n%s", err, list(t, dir))
	}
}

// TestLaws holds the laws of task types for the other three.
func TestLaws(t *testing.T) {
	source, dir := t.TempDir()+"/etcd", t.TempDir()
	write(t, source, string(stub(t, "3.6.16")))
	tree(t, dir, layouts["program"].before)
	e := enginetest.Case{
		Host: newMachine(t, dir+"/bin/etcd"), Cluster: engine.Cluster{Unit: "etcd.service"},
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
	}
	for _, finish := range []*engine.Type{program.Undo(), program.Done()} {
		for _, typ := range []*engine.Type{program.Program(), finish} {
			if e.Args = nil; typ != finish {
				e.Args = install("3.6.16", source)
			}
			for _, e.Already = range []bool{false, true} {
				enginetest.Run(t, typ, e)
			}
		}
	}
}

// withoutNew leaves out the folder of the new version, which stays after an undo.
func withoutNew(tree string) string {
	lines := slices.DeleteFunc(strings.Split(tree, "\n"), func(l string) bool { return strings.HasPrefix(l, "/opt/") && strings.Contains(l[:len(l)-7], "3.6.16") })
	return strings.Join(lines, "\n")
}

// TestKilled kills the script on the host before each of its steps. The unit can start a whole
// program at any time, and both ways lead to their end: on with the task, and back.
func TestKilled(t *testing.T) {
	source := t.TempDir() + "/etcd"
	write(t, source, string(stub(t, "3.6.16")))
	typ := program.Program()
	for _, name := range []string{"program", "folder that is a link to a version"} {
		c := layouts[name]
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for step := 1; ; step++ {
				for _, back := range []bool{false, true} {
					dir := t.TempDir()
					tree(t, dir, c.before)
					host := newMachine(t, dir+c.program)
					host.killAt = step
					if _, _, err := run(t, typ, host, nil, install("3.6.16", source)); err == nil {
						if step < 4 {
							t.Errorf("only %d steps were found", step-1)
						}
						return
					} else if !errors.Is(err, errKilled) {
						t.Fatalf("step %d: %v", step, err)
					}
					host.killAt = 0
					if out, err := host.Query(t.Context(), conn.Command{Argv: []string{dir + c.program, "--version"}}); err != nil || out.ExitCode != 0 {
						t.Errorf("step %d: the unit could not start etcd: %v, %v\n%s", step, out, err, list(t, dir))
					}
					if back {
						if _, _, err := run(t, program.Undo(), host, nil, nil); err != nil {
							t.Errorf("step %d: undo: %v", step, err)
						}
						if got := withoutNew(list(t, dir)); got != c.before {
							t.Errorf("step %d: after the undo, got\n%s\nwant\n%s", step, got, c.before)
						}
						continue
					}
					for _, next := range []*engine.Type{typ, program.Done()} {
						args := map[string]cty.Value{}
						if next == typ {
							args = install("3.6.16", source)
						}
						if _, _, err := run(t, next, host, nil, args); err != nil {
							t.Errorf("step %d: %s: %v", step, next.Name, err)
						}
					}
					if got := list(t, dir); got != c.after {
						t.Errorf("step %d: at the end, got\n%s\nwant\n%s", step, got, c.after)
					}
				}
			}
		})
	}
}

// TestWayThroughReleases goes up two releases and down again. Each time the last old program
// stays, and the way down needs no source.
func TestWayThroughReleases(t *testing.T) {
	dir, source := t.TempDir(), t.TempDir()
	tree(t, dir, "/etcd 3.4.45")
	host := newMachine(t, dir+"/etcd")
	for _, c := range []struct{ version, source, from, want string }{
		{"3.5.35", source + "/{version}/etcd", "3.4.45", "/etcd 3.5.35\n/etcd-3.4.45.old 3.4.45"},
		{"3.6.16", source + "/{version}/etcd", "3.5.35", "/etcd 3.6.16\n/etcd-3.5.35.old 3.5.35"},
		{"3.5.35", "", "3.6.16", "/etcd 3.5.35\n/etcd-3.6.16.old 3.6.16"},
	} {
		write(t, source+"/"+c.version+"/etcd", string(stub(t, c.version)))
		r, summary, err := run(t, program.Program(), host, nil, install(c.version, c.source))
		if err != nil {
			t.Fatalf("%s: %v", c.version, err)
		}
		if r["from"].AsString() != c.from || !r["restart"].True() || !strings.HasPrefix(summary, c.from+" -> "+c.version+" from "+source[:4]) {
			t.Errorf("%s: got %#v, %s", c.version, r, summary)
		}
		if r, _, err := run(t, program.Done(), host, nil, nil); err != nil || r["kept"].AsString() != c.from {
			t.Errorf("%s: done: got %v, %v; want %s", c.version, r, err, c.from)
		}
		if got := list(t, dir); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", c.version, got, c.want)
		}
	}
}
