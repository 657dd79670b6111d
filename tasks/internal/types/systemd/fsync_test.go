package systemd

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/world"
)

// hostWithEnv is this machine, with more variables for each program.
type hostWithEnv struct {
	conn.Host
	env map[string]string
}

func (h hostWithEnv) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	c.Env = h.env
	return h.Host.Run(ctx, c)
}

// hostWithDD returns this machine with a script in the place of dd. Its function "took SECONDS" prints dd's report,
// and $n counts its calls. Its timeout has no limit unless the script sleeps, so that a busy machine changes nothing.
func hostWithDD(t *testing.T, script string) hostWithEnv {
	bin := t.TempDir()
	programs := map[string]string{"dd": `took() { echo "2300 bytes (2.3 kB, 2.2 KiB) copied, $1 s, 2.2 MB/s" >&2; }
n=0; [ ! -f "$0.n" ] || read -r n <"$0.n"; n=$((n + 1)); echo $n >"$0.n"
` + script}
	if !strings.Contains(script, "sleep") {
		programs["timeout"] = `shift; exec "$@"`
	}
	for name, text := range programs {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return hostWithEnv{thisMachine(t), map[string]string{"PATH": bin + ":" + os.Getenv("PATH")}}
}

func thisMachine(t *testing.T) conn.Host {
	if _, err := exec.LookPath("timeout"); err != nil {
		t.Skip("needs coreutils, as hosts have them")
	}
	host, err := local.Dial("etcd-4")
	if err != nil {
		t.Fatal(err)
	}
	return host
}

func TestMeasureFsync(t *testing.T) {
	dir := t.TempDir()
	times, err := measureFsyncOnce(t.Context(), thisMachine(t), filepath.Join(dir, "not/there/yet"))
	switch {
	case err != nil && !strings.Contains(err.Error(), "ended within"): // as a busy machine may say
		t.Error(err)
	case err == nil && !times.isSlow() && (len(times) != fsyncWrites || times[0] <= 0):
		t.Errorf("got %v, want the times of %d writes", times, fsyncWrites)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestWarnOfSlowDisk(t *testing.T) {
	for name, c := range map[string]struct {
		dd        string
		inSandbox bool
		want      string // a part of the warning; "" for none
	}{
		"fast":              {dd: "took 8.5e-05"},
		"at the limit":      {dd: "took 0.01"},
		"two stray writes":  {dd: "case $n in 7 | 9) took 0.2 ;; *) took 0.001 ;; esac"},
		"a slow tail":       {dd: "case $n in *0) took 0.025 ;; *) took 0.001 ;; esac", want: "etcd-4 is too slow for etcd: On the file system of DIR, fdatasync took 25ms at the 99th percentile and 1ms at the median, in 200 small writes"},
		"out of time":       {dd: "[ $n = 1 ] || exit 124; took 0.9", want: "too slow for etcd"},
		"no write ends":     {dd: "sleep 60", want: "took more than 2 s"},
		"a stall":           {dd: "[ $n = 1 ] || exit 124; took 0.001", want: "within 2 s, so the disk has stalled"},
		"a full disk":       {dd: "echo 'dd: No space left on device' >&2; exit 1", want: "not measured: The cause: a test write for DIR has failed: dd: No space"},
		"another dd":        {dd: "true", want: "not measured"},
		"slow in a sandbox": {dd: "took 0.5", inSandbox: true},
	} {
		host, dir := hostWithDD(t, c.dd), t.TempDir()
		if c.inSandbox {
			host.env["SANDBOX_ROOT"] = dir
		}
		t.Run(name, func(t *testing.T) {
			got := ""
			look := engine.Look{Say: func(string, ...any) {}, Warn: func(summary, detail string) { got += summary + ": " + detail }}
			warnOfSlowDisk(t.Context(), engine.Hands{Look: look, Host: host}, dir)
			got = strings.ReplaceAll(got, dir, "DIR")
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got the warning %q, want %q", got, c.want)
			}
			if left, _ := os.ReadDir(dir); len(left) > 0 {
				t.Errorf("%v is left", left)
			}
		})
	}
}

// refusedStart ends a task at the start of its unit.
type refusedStart struct{ hostWithEnv }

type refusingUnits struct{ conn.Units }

func (refusedStart) Units() conn.Units { return refusingUnits{} }

func (refusingUnits) Start(context.Context, string, bool) error { return conn.ErrUnsupported }

// TestOnlyFirstStartIsMeasured holds that the task itself measures, so that no playbook has to.
func TestOnlyFirstStartIsMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		state unitState
		want  bool
	}{
		"a new member":       {unitState{Active: "inactive", Member: true, Data: world.Data{Known: true}}, true},
		"a member with data": {unitState{Active: "inactive", Member: true, Data: world.Data{Known: true, Present: true}}, false},
		"another unit":       {unitState{Active: "inactive", Data: world.Data{Known: true}}, false},
	} {
		got := false
		look := engine.Look{
			Cluster: engine.Cluster{DataDir: t.TempDir()},
			Say:     func(string, ...any) {},
			Warn:    func(summary, _ string) { got = strings.Contains(summary, "too slow") },
		}
		hands := engine.Hands{Look: look, Host: refusedStart{hostWithDD(t, "took 0.5")}}
		postponed := func(context.Context) {}
		hands.Afterwards = func(inform func(context.Context)) { postponed = inform }
		_, err := applyUnit(t.Context(), hands, unitArgs{Unit: "etcd.service", State: "started"}, c.state)
		if got {
			t.Errorf("%s: the disk was measured while the cluster waited for the member", name)
		}
		postponed(t.Context())
		if got != c.want || !errors.Is(err, conn.ErrUnsupported) {
			t.Errorf("%s: got a warning: %t, and %v; want %t, and the start", name, got, err, c.want)
		}
	}
}
