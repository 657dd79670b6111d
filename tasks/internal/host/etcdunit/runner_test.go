package etcdunit_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// TestMain lets the sandboxes of the tests run this binary.
func TestMain(m *testing.M) { sandboxtest.Main(m) }

// TestRunner holds the runner of units to the suite, in a sandbox.
func TestRunner(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS is not set")
	}
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 1, Debian: true, Etcd: filepath.Join(etcds, "3.6/etcd")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	h, err := box.Host(t.Context(), box.Hosts()[0].Name)
	if err != nil {
		t.Fatal(err)
	}
	runSuite(t, h, box.Unit())
}

// TestLabRunner holds whatever runs etcd on a host of a lab to the suite. ETCDPLAY_LAB_CONN is the folder of
// that lab, in whose hub the test runs.
func TestLabRunner(t *testing.T) {
	lab := os.Getenv("ETCDPLAY_LAB_CONN")
	if lab == "" {
		t.Attr("no-case", "a test of the lab runs it within the network of its hosts")
		t.Skip("ETCDPLAY_LAB_CONN is not set: this test is for TestKube and TestComposeRunner")
	}
	h, err := ssh.Open(ssh.Config{
		Address: "10.240.0.2", User: "core", Become: "sudo",
		IdentityFiles: []string{filepath.Join(lab, "id")}, KnownHosts: []string{filepath.Join(lab, "known_hosts")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	found, err := etcdunit.FindInstallation(t.Context(), conn.Remember(etcdunit.WithRunners(h)), "")
	if err != nil {
		t.Fatal(err)
	}
	runSuite(t, h, found.Unit)
}

// member is a healthy member, and what runs it.
type member struct {
	*testing.T
	etcdunit.Runner
	host conn.Host
}

// runSuite checks what task types expect of every Runner. Each step begins where the one before has ended,
// and the member ends as it began.
func runSuite(t *testing.T, host conn.Host, unit string) {
	ctx, m := t.Context(), member{t, etcdunit.RunnerOf(unit), etcdunit.WithRunners(host)}
	const flag = "max-snapshots"

	first := m.awaitProcess("at first")
	m.expectSetting("at first", flag, "", "")
	if entries, err := m.Runner.Log(ctx, m.host, conn.JournalQuery{Unit: unit, Lines: 5}); err != nil || len(entries) == 0 || len(entries) > 5 {
		t.Errorf("got the log %v, %v; want at most five lines", entries, err)
	}

	m.edit(func(c *etcdunit.Configuration) error { return c.Set(ctx, flag, "7") })
	m.must(m.Start(ctx, m.host, true))
	if now := m.awaitProcess("after an edit"); now.InvocationID != first.InvocationID {
		t.Errorf("an edit, or a start of what runs, has restarted etcd")
	}
	m.expectSetting("after an edit", flag, "7", "")

	m.must(m.Restart(ctx, m.host, true))
	m.must(m.AwaitDependents(ctx, m.host))
	if now := m.awaitProcess("after a restart"); now.InvocationID == first.InvocationID || now.MainPID == first.MainPID {
		t.Errorf("after a restart, the process is the same")
	}
	m.expectSetting("after a restart", flag, "7", "7")

	m.must(m.Mask(ctx, m.host, "some-run"))
	m.must(m.Stop(ctx, m.host))
	m.must(m.Stop(ctx, m.host)) // what does not run is no error
	masked := m.expectStopped("after a mask", true)
	if text, err := m.host.ReadFile(ctx, etcdunit.FindMask(masked)); !masked.Held && (err != nil || !strings.Contains(string(text), "some-run")) {
		t.Errorf("got the mask %q, %v; want one that names its run", text, err)
	}

	m.edit(func(c *etcdunit.Configuration) error { return c.Remove(ctx, flag) })
	m.expectStopped("after an edit under a mask", true)
	after, err := m.Unmask(ctx, m.host, masked)
	if m.must(err); etcdunit.IsMasked(after) {
		t.Errorf("Unmask returns a masked unit: %+v", after)
	}
	m.expectStopped("after the end of the mask", false)

	m.must(m.Enable(ctx, m.host))
	m.must(m.Start(ctx, m.host, true))
	m.must(m.AwaitDependents(ctx, m.host))
	if u := m.awaitProcess("at last"); u.UnitFileState != "enabled" || u.SubState != "running" {
		t.Errorf("at last: got %+v, want it running and enabled", u)
	}
	m.expectSetting("at last", flag, "", "")
}

func (m member) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m member) awaitProcess(when string) (u conn.Unit) {
	m.Helper()
	ctx, cancel := context.WithTimeout(m.Context(), time.Minute)
	defer cancel()
	err := engine.Poll(ctx, time.Second, func(ctx context.Context) (_ bool, err error) {
		u, err = m.State(ctx, m.host)
		return u.ActiveState == "active", err
	})
	if err != nil || u.MainPID == 0 || len(u.InvocationID) != 32 || etcdunit.IsMasked(u) {
		m.Fatalf("%s: got %+v, %v; want a process", when, u, err)
	}
	return u
}

func (m member) expectStopped(when string, masked bool) conn.Unit {
	m.Helper()
	u, err := m.State(m.Context(), m.host)
	if err != nil || !slices.Contains([]string{"inactive", "failed"}, u.ActiveState) || u.MainPID != 0 || etcdunit.IsMasked(u) != masked {
		m.Fatalf("%s: got %+v, %v; want no process, and masked = %t", when, u, err, masked)
	}
	return u
}

// expectSetting compares a setting of the next start, and of the process.
func (m member) expectSetting(when, flag, next, running string) {
	m.Helper()
	u := m.awaitProcess(when)
	start, err := m.Next(m.Context(), m.host, u)
	m.must(err)
	if set, why := start.Setting(flag); set.Value != next || why != "" || !start.HasMember() {
		m.Errorf("%s: the next start has %v (%s), want %q", when, set, why, next)
	}
	if got, known, err := start.Running(m.Context(), m.host, u.MainPID); !known || err != nil || got[flag] != running {
		m.Errorf("%s: the process has %q (known: %t, %v), want %q", when, got[flag], known, err, running)
	}
}

func (m member) edit(change func(*etcdunit.Configuration) error) {
	m.Helper()
	ctx := m.Context()
	c, err := m.Edit(ctx, m.host, "20-test.conf")
	m.must(err)
	m.must(change(c))
	files, err := c.Files(ctx)
	for _, f := range files {
		if f.Before != f.After {
			err = errors.Join(err, m.Write(ctx, m.host, f.Path, f.After, conn.Attr{Mode: f.Info.Mode.Perm()}))
		}
	}
	m.must(errors.Join(err, m.Reload(ctx, m.host)))
}
