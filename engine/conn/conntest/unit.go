package conntest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/shellword"
)

func testNoUnits(t *testing.T, f Fixture) {
	if !f.Unsupported {
		return // the parts that follow try the units, or say why not
	}
	ctx := t.Context()
	_, err := f.Host.Unit(ctx, "x.service")
	wantError(t, "Unit", err, conn.ErrUnsupported)
	_, err = f.Host.Journal(ctx, conn.JournalQuery{Unit: "x.service"})
	wantError(t, "Journal", err, conn.ErrUnsupported)
	u := f.Host.Units()
	wantError(t, "Start", u.Start(ctx, "x.service", true), conn.ErrUnsupported)
	wantError(t, "Stop", u.Stop(ctx, "x.service"), conn.ErrUnsupported)
	wantError(t, "Restart", u.Restart(ctx, "x.service", true), conn.ErrUnsupported)
	wantError(t, "Reload", u.Reload(ctx), conn.ErrUnsupported)
	wantError(t, "Mask", u.Mask(ctx, "x.service", true), conn.ErrUnsupported)
	wantError(t, "Unmask", u.Unmask(ctx, "x.service", true), conn.ErrUnsupported)
	wantError(t, "Enable", u.Enable(ctx, "x.service"), conn.ErrUnsupported)
}

// installUnit writes a unit file with this [Service] section and returns its name. The
// unit is stopped and removed when the test ends.
func (f Fixture) installUnit(t *testing.T, service string) string {
	t.Helper()
	if f.NoUnits != "" {
		skipForFixture(t, f.NoUnits)
	}
	name := "etcdplay-conntest-" + strings.ToLower(rand.Text()[:8]) + ".service"
	p := path.Join(f.UnitDir, name)
	text := "[Unit]\nDescription=a unit of conntest\n[Service]\n" + service
	must(t, f.Host.WriteFile(t.Context(), p, conn.TextFile(text, conn.Attr{Mode: 0o644})))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if err := f.Host.Units().Stop(ctx, name); err != nil && !errors.Is(err, conn.ErrNoUnit) {
			t.Errorf("clear up: %v", err)
		}
		for _, p := range []string{p, p + ".d"} {
			if err := f.Host.Remove(ctx, p, true); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("clear up: %v", err)
			}
		}
		if err := f.Host.Units().Reload(ctx); err != nil {
			t.Errorf("clear up: %v", err)
		}
	})
	f.reloadUnits(t)
	return name
}

func (f Fixture) reloadUnits(t *testing.T) {
	t.Helper()
	must(t, f.Host.Units().Reload(t.Context()))
}

func (f Fixture) unitState(t *testing.T, name string) conn.Unit {
	t.Helper()
	u, err := f.Host.Unit(t.Context(), name)
	must(t, err)
	return u
}

// execStart returns an ExecStart= that runs a shell script in the root directory of the
// host.
func execStart(text string) string {
	text = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", "$$", "%", "%%").Replace(text)
	return fmt.Sprintf("ExecStart=/bin/sh -c \"%s\"\n", text)
}

// relativePath returns p as seen by a script of execStart.
func relativePath(p string) string { return strings.TrimPrefix(p, "/") }

func testUnitLife(t *testing.T, f Fixture) {
	ctx := t.Context()
	name := f.installUnit(t, execStart("exec sleep 1000"))
	units := f.Host.Units()
	idle := f.unitState(t, name)
	if idle.LoadState != "loaded" || idle.ActiveState != "inactive" || idle.SubState != "dead" || idle.MainPID != 0 ||
		idle.InvocationID != "" || idle.Type != "simple" || idle.UnitFileState != "static" || idle.FragmentPath != path.Join(f.UnitDir, name) {
		t.Errorf("before the start: got %+v", idle)
	}
	must(t, units.Start(ctx, name, true))
	first := f.unitState(t, name)
	if first.ActiveState != "active" || first.SubState != "running" || first.MainPID == 0 || len(first.InvocationID) != 32 || first.Result != "success" {
		t.Errorf("after the start: got %+v", first)
	}
	must(t, units.Start(ctx, name, true))
	if again := f.unitState(t, name); again.InvocationID != first.InvocationID {
		t.Errorf("a second start: got invocation %s, want still %s", again.InvocationID, first.InvocationID)
	}
	must(t, units.Restart(ctx, name, true))
	second := f.unitState(t, name)
	if second.ActiveState != "active" || second.InvocationID == first.InvocationID || second.MainPID == first.MainPID {
		t.Errorf("after the restart: got %+v, before it %+v", second, first)
	}
	for range 2 {
		must(t, units.Stop(ctx, name))
	}
	if got := f.unitState(t, name); got.ActiveState != "inactive" || got.MainPID != 0 || got.Result != "success" {
		t.Errorf("after the stop: got %+v", got)
	}

	none := "etcdplay-conntest-none.service"
	_, err := f.Host.Unit(ctx, none)
	wantError(t, "Unit of none", err, conn.ErrNoUnit)
	wantError(t, "Start of none", units.Start(ctx, none, true), conn.ErrNoUnit)
	wantError(t, "Stop of none", units.Stop(ctx, none), conn.ErrNoUnit)
}

func testUnitNotify(t *testing.T, f Fixture) {
	ctx := t.Context()
	gate := path.Join(f.Dir, "gate")
	notify := lists.Map(f.Notify, shellword.Quote)
	name := f.installUnit(t, "Type=notify\nNotifyAccess=all\nTimeoutStartSec=0\n"+
		execStart("until [ -e '"+relativePath(gate)+"' ]; do sleep 0.05; done; "+strings.Join(notify, " ")+"; exec sleep 1000"))
	units := f.Host.Units()
	must(t, units.Start(ctx, name, false))
	started := make(chan error, 1)
	go func() { started <- units.Start(ctx, name, true) }()
	eventually(t, "starting", func() bool { return f.unitState(t, name).MainPID != 0 })
	if got := f.unitState(t, name); got.ActiveState != "activating" || got.SubState != "start" {
		t.Errorf("before READY: got %+v", got)
	}

	// One who waits may give up; the start goes on.
	short, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	err := units.Start(short, name, true)
	wantError(t, "a wait that was given up", err, conn.ErrOutcomeUnknown)
	wantError(t, "a wait that was given up", err, context.DeadlineExceeded)
	select {
	case err := <-started:
		t.Fatalf("the start ended before READY: %v", err)
	default:
	}
	f.write(t, "gate", "", conn.Attr{})
	must(t, <-started)
	if got := f.unitState(t, name); got.ActiveState != "active" || got.SubState != "running" {
		t.Errorf("after READY: got %+v", got)
	}
}

func testUnitFailure(t *testing.T, f Fixture) {
	ctx := t.Context()
	units := f.Host.Units()
	name := f.installUnit(t, "Type=notify\n"+execStart("echo no; exit 7"))
	err := units.Start(ctx, name, true)
	if err == nil || errors.Is(err, conn.ErrOutcomeUnknown) {
		t.Errorf("a start that fails: got %v, want a definite error", err)
	}
	if got := f.unitState(t, name); got.ActiveState != "failed" || got.Result != "exit-code" || got.ExecMainStatus != 7 || got.MainPID != 0 {
		t.Errorf("after it: got %+v", got)
	}
	if err := units.Stop(ctx, name); err != nil {
		t.Errorf("stop of a failed unit: %v", err)
	}
	// However often it failed, somebody may ask for one more start.
	for range 7 {
		if err := units.Start(ctx, name, true); err == nil || f.unitState(t, name).ExecMainStatus != 7 {
			t.Fatalf("one more start: got %v", err)
		}
	}

	// A main process that is killed is started again by Restart=.
	name = f.installUnit(t, "Restart=on-failure\nRestartSec=50ms\n"+execStart("exec sleep 1000"))
	must(t, units.Start(ctx, name, true))
	before := f.unitState(t, name)
	f.runScript(t, `kill -9 "$1"`, fmt.Sprint(before.MainPID))
	eventually(t, "restarted", func() bool {
		u := f.unitState(t, name)
		return u.ActiveState == "active" && u.InvocationID != before.InvocationID && u.NRestarts == 1
	})
	name = f.installUnit(t, "Restart=no\n"+execStart("exec sleep 1000"))
	must(t, units.Start(ctx, name, true))
	f.runScript(t, `kill -9 "$1"`, fmt.Sprint(f.unitState(t, name).MainPID))
	eventually(t, "failed", func() bool { return f.unitState(t, name).ActiveState == "failed" })
	if got := f.unitState(t, name); got.Result != "signal" || got.ExecMainStatus != 9 {
		t.Errorf("after SIGKILL: got %+v", got)
	}
}

func testUnitDropIn(t *testing.T, f Fixture) {
	ctx := t.Context()
	name := f.installUnit(t, "Environment=A=1 \"B=b b\"\nEnvironment=KEPT=yes\n"+execStart("exec sleep 1000"))
	dir := path.Join(f.UnitDir, name+".d")
	must(t, f.Host.Mkdir(ctx, dir, conn.Attr{Mode: 0o755}))
	before := f.unitState(t, name)
	if before.NeedDaemonReload || len(before.DropInPaths) != 0 || !slices.Equal(before.Environment, []string{"A=1", "B=b b", "KEPT=yes"}) {
		t.Errorf("before the drop-ins: got %+v", before)
	}
	must(t, f.Host.Units().Start(ctx, name, true))
	for name, text := range map[string]string{
		"20-argv.conf": "[Service]\nExecStart=\nExecStart=/bin/sh -c \"exec sleep 1000\" $OPTS \\\n  --name=\"a b\\x21\" '$${X}' %%p %p\n",
		"10-env.conf":  "[Service]\nEnvironment=A=2\nEnvironmentFile=-/etc/none\n",
		"ignored.txt":  "nonsense",
	} {
		must(t, f.Host.WriteFile(ctx, path.Join(dir, name), conn.TextFile(text, conn.Attr{Mode: 0o644})))
	}
	changed := f.unitState(t, name)
	if !changed.NeedDaemonReload || len(changed.DropInPaths) != 0 {
		t.Errorf("before the reload: got %+v, want NeedDaemonReload and what was loaded", changed)
	}
	f.reloadUnits(t)
	got := f.unitState(t, name)
	wantArgv := [][]string{{"/bin/sh", "-c", "exec sleep 1000", "$OPTS", "--name=a b!", "$${X}", "%p", strings.TrimSuffix(name, ".service")}}
	switch {
	case got.NeedDaemonReload:
		t.Errorf("after the reload: still NeedDaemonReload")
	case !slices.Equal(got.DropInPaths, []string{path.Join(dir, "10-env.conf"), path.Join(dir, "20-argv.conf")}):
		t.Errorf("drop-ins: got %q", got.DropInPaths)
	case len(got.ExecStart) != 1 || !slices.Equal(got.ExecStart[0], wantArgv[0]):
		t.Errorf("ExecStart: got %q, want %q", got.ExecStart, wantArgv)
	case !slices.Contains(got.Environment, "A=2") || slices.Contains(got.Environment, "A=1") || !slices.Contains(got.Environment, "KEPT=yes"):
		t.Errorf("Environment: got %q", got.Environment)
	case !slices.Equal(got.EnvironmentFiles, []string{"/etc/none"}):
		t.Errorf("EnvironmentFiles: got %q", got.EnvironmentFiles)
	case got.InvocationID != changed.InvocationID || got.ActiveState != "active":
		t.Errorf("the reload touched the running unit: got %+v, before it %+v", got, changed)
	}
	must(t, f.Host.Units().Restart(ctx, name, true))
}

func testUnitMask(t *testing.T, f Fixture) {
	ctx := t.Context()
	name := f.installUnit(t, execStart("exec sleep 1000"))
	units := f.Host.Units()
	if dir := path.Dir(f.unitState(t, name).FragmentPath); dir != "/usr/lib/systemd/system" && dir != "/lib/systemd/system" {
		// A link in /run cannot mask what is in /etc, nor one in /etc itself.
		skipForFixture(t, "unit files of this fixture are too strong to be masked")
	}
	for _, runtime := range []bool{true, false} {
		state := map[bool]string{true: "masked-runtime", false: "masked"}[runtime]
		for range 2 {
			if err := units.Mask(ctx, name, runtime); err != nil {
				t.Fatalf("mask, runtime %v: %v", runtime, err)
			}
		}
		if got := f.unitState(t, name); got.LoadState != "masked" || got.UnitFileState != state {
			t.Errorf("masked, runtime %v: got %+v", runtime, got)
		}
		if err := units.Start(ctx, name, true); err == nil || errors.Is(err, conn.ErrOutcomeUnknown) {
			t.Errorf("start of a masked unit: got %v, want a definite error", err)
		}
		for range 2 {
			if err := units.Unmask(ctx, name, runtime); err != nil {
				t.Fatalf("unmask, runtime %v: %v", runtime, err)
			}
		}
		if err := units.Start(ctx, name, true); err != nil {
			t.Errorf("start after unmask: %v", err)
		}
		must(t, units.Stop(ctx, name))
	}
}

func testUnitEnable(t *testing.T, f Fixture) {
	ctx := t.Context()
	name := f.installUnit(t, execStart("exec sleep 1000")+"[Install]\nWantedBy=multi-user.target\n")
	t.Cleanup(func() {
		if err := f.Host.Remove(context.Background(), "/etc/systemd/system/multi-user.target.wants/"+name, false); err != nil {
			t.Errorf("clear up: %v", err)
		}
	})
	if got := f.unitState(t, name).UnitFileState; got != "disabled" {
		t.Errorf("before: got %q, want disabled", got)
	}
	for range 2 {
		must(t, f.Host.Units().Enable(ctx, name))
	}
	if got := f.unitState(t, name).UnitFileState; got != "enabled" {
		t.Errorf("after: got %q, want enabled", got)
	}
}

func testUnitJournal(t *testing.T, f Fixture) {
	ctx := t.Context()
	// It remains, because the journal learns the InvocationID of a line when it
	// gets to it, and where the unit is over by then, never.
	name := f.installUnit(t, "Type=oneshot\nRemainAfterExit=yes\n"+execStart(`i=1; while [ $i -le 20 ]; do echo "line $i"; i=$((i+1)); done; echo "<3>bad thing" >&2`))
	must(t, f.Host.Units().Start(ctx, name, true))
	query := func(q conn.JournalQuery) []conn.JournalEntry {
		t.Helper()
		q.Unit = name
		entries, err := f.Host.Journal(ctx, q)
		must(t, err)
		return entries
	}
	var all []conn.JournalEntry
	eventually(t, "in the journal", func() bool { all = query(conn.JournalQuery{}); return len(all) == 21 })
	cursors := map[string]bool{}
	for i, e := range all[:20] {
		cursors[e.Cursor] = true
		if e.Message != fmt.Sprintf("line %d", i+1) || e.Priority != 6 || e.PID == 0 || e.Time.IsZero() {
			t.Fatalf("entry %d: got %+v", i, e)
		}
	}
	if u := f.unitState(t, name); len(u.InvocationID) != 32 || all[0].Invocation != u.InvocationID || all[20].Invocation != u.InvocationID {
		t.Errorf("said by the starts %q and %q, and systemd calls the last one %q", all[0].Invocation, all[20].Invocation, u.InvocationID)
	}
	if len(cursors) != 20 || cursors[""] {
		t.Errorf("cursors: got %d different ones, want 20, none of them empty", len(cursors))
	}
	if last := all[20]; last.Message != "bad thing" || last.Priority != 3 {
		t.Errorf("last entry: got %+v, want priority 3 as its prefix says", last)
	}
	if got := query(conn.JournalQuery{Lines: 2}); len(got) != 2 || got[1].Cursor != all[20].Cursor {
		t.Errorf("two lines: got %+v", got)
	}
	if got := query(conn.JournalQuery{Since: all[20].Time.Add(time.Second)}); len(got) != 0 {
		t.Errorf("since later: got %+v", got)
	}
	if got := query(conn.JournalQuery{Since: all[0].Time}); len(got) != 21 {
		t.Errorf("since the first: got %d entries, want 21", len(got))
	}
	eventually(t, "told by systemd", func() bool {
		return slices.ContainsFunc(query(conn.JournalQuery{PID1: true}), func(e conn.JournalEntry) bool {
			return e.PID == 1 && strings.Contains(e.Message, "a unit of conntest")
		})
	})
	entries, err := f.Host.Journal(ctx, conn.JournalQuery{Unit: "etcdplay-conntest-none.service"})
	if err != nil || len(entries) != 0 {
		t.Errorf("journal of a unit that never was: got %v, %v, want nothing", entries, err)
	}
}
