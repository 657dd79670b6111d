package killtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// brokenRestore is restore-v3 with an edit that keeps every member from starting.
const brokenRestore = `playbook "restore-breaks" {
  language = 1
  version  = "1.0.0"

  extends "restore-v3" {
    version = "~> 1.0"
  }
}

task "systemd_dropin" "break" {
  after   = task.flags
  on_all  = local.restored
  name    = "90-broken.conf"
  state   = "present"
  content = "[Service]\nEnvironment=GOMEMLIMIT=plenty\n"
}
`

// TestKillWayBack kills a restore whose cluster cannot form, from its restore point to the end of its way back.
// After a resume or an abort, the same members serve the same keys with the same settings.
func TestKillWayBack(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"resume", "abort"} {
		t.Run("then="+command, func(t *testing.T) {
			conntest.SkipSlow(t, "kills and resumes for minutes")
			t.Parallel()
			killWayBack(t, command)
		})
	}
}

func killWayBack(t *testing.T, command string) {
	r := newRestoring(t, programtest.Program(t, "faultinject"), func(r *restoring, dir string) {
		playbook := filepath.Join(dir, "restore-breaks.hcl")
		if err := os.WriteFile(playbook, []byte(brokenRestore), 0o600); err != nil {
			t.Fatal(err)
		}
		r.args = []string{"run", playbook, "--yes", "--confirm=replace the living cluster", "--var", "even_if_healthy=true"}
	})
	want := r.describeOldCluster()
	points := filepath.Join(t.TempDir(), "points")
	code, out := r.s.etcdplay([]string{"ETCDPLAY_KILL_COUNT=" + points}, r.args...)
	raw, err := os.ReadFile(points)
	if err != nil || code != 1 || !strings.Contains(string(raw), "task.launch_old") {
		t.Fatalf("got exit code %d, %v, want a run that goes back:\n%s", code, err, out)
	}
	before, _, _ := strings.Cut(string(raw), "task.restore_point")
	skipped := strings.Count(before, "\n")
	names := strings.Split(strings.TrimSpace(string(raw)), "\n")
	for _, n := range sample.Points(t, 3, len(names)-skipped) {
		n += skipped
		t.Logf("point %d of %d: %s", n, len(names), names[n-1])
		code, out := r.s.etcdplay([]string{"ETCDPLAY_KILL_AT=" + strconv.Itoa(n)}, r.args...)
		switch code {
		case -int(syscall.SIGKILL):
			out += r.finishWayBack(command, runID.FindString(out))
		case 1: // a start that fails passes fewer points if systemd reports that sooner
			t.Logf("the run has ended before point %d", n)
		default:
			t.Fatalf("got exit code %d:\n%s", code, out)
		}
		if got := r.describeOldCluster(); got != want {
			t.Fatalf("got\n%s\nwant\n%s\n%s", got, want, out)
		}
		r.s.reboot(n)
		r.removeUndone()
	}
}

// finishWayBack resumes or aborts a killed run, and returns the output.
func (r *restoring) finishWayBack(command, id string) string {
	code, out := r.s.etcdplay(nil, command, "--yes", id)
	isFinished := code == 0
	if command == "resume" {
		isFinished = code == 1 && strings.Contains(out, "was rolled back")
	}
	if !isFinished {
		r.s.t.Fatalf("%s exits with code %d:\n%s", command, code, out)
	}
	return out
}

// describeOldCluster returns the IDs, keys, data directories and drop-ins of all members, which have to serve.
func (r *restoring) describeOldCluster() string {
	var b strings.Builder
	for _, h := range r.s.box.Hosts() {
		c := r.client(h.Name)
		defer c.Close()
		all, err := c.Get(r.s.context(), "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			r.s.t.Errorf("%s does not serve: %v", h.Name, err)
			return ""
		}
		dropins, _ := filepath.Glob(filepath.Join(r.root(h.Name), "etc/systemd/system/*.d/*.conf")) // the pattern is valid
		fmt.Fprintln(&b, all.Header.ClusterId, all.Header.MemberId, all.Header.Revision, all.Count,
			inode(filepath.Join(r.root(h.Name), "var/lib/etcd")), dropins, r.s.dropin(h.Name))
	}
	return b.String()
}

// removeUndone removes the data of the restores so far, which would fill the disk.
func (r *restoring) removeUndone() {
	kept, _ := filepath.Glob(filepath.Join(r.root("*"), "var/lib/etcd.*")) // the pattern is valid
	for _, dir := range kept {
		if err := os.RemoveAll(dir); err != nil {
			r.s.t.Fatal(err)
		}
	}
}
