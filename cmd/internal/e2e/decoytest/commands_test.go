package decoytest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

func (s *site) newCommand(t *testing.T, line string) *exec.Cmd {
	command := exec.CommandContext(within(t, 5*time.Minute), s.exe, strings.Fields(line)...)
	command.Dir = s.dir
	command.Env = append(os.Environ(), "XDG_STATE_HOME="+s.dir, "ETCDPLAY_INVENTORY="+s.box.Inventory(), "NO_COLOR=1", "ETCDPLAY_PACE=fast")
	return command
}

// run returns the output of etcdplay as one line, with the exit code at its end. more are arguments with spaces.
func (s *site) run(t *testing.T, line string, more ...string) string {
	command := s.newCommand(t, line)
	command.Args = append(command.Args, more...)
	out, _ := command.CombinedOutput() // the exit code tells
	return fmt.Sprintf("%s [exit %d]", strings.Join(strings.Fields(string(out)), " "), command.ProcessState.ExitCode())
}

const succeeded = "[exit 0]"

func TestCommandsSpareDecoy(t *testing.T) {
	s := newSite(t)
	const playbook = `playbook "drop" { language = 1 }
task "etcd_key" "drop" {
  key   = "/app/shared"
  state = "absent"
}
`
	must(t, os.WriteFile(filepath.Join(s.dir, "drop.hcl"), []byte(playbook), 0o600))
	s.checkSpared(t, "record", rightMark, func() string { return s.record(t) })
	for _, c := range []struct{ line, want string }{
		{"keys ls / --values", rightMark},
		{"keys ls / --from latest", rightMark},
		{"keys top", rightMark},
		{"keys log /", rightMark},
		{"keys deleted /", "/app/deleted/"},
		{"keys diff / --from 2", rightMark},
		{"run drop.hcl --yes", succeeded},
		{"run restore-keys --yes --var prefix=/app/shared --var from=latest", "restored = 1"},
		{"keys get " + sharedKey, rightMark},
	} {
		s.checkSpared(t, c.line, c.want, func() string { return s.run(t, c.line) })
	}

	must(t, s.box.StopHost(within(t, time.Minute), s.right.hosts[0].Name))
	for _, line := range []string{"keys ls /", "run drop.hcl --yes", "run backup --yes"} {
		s.checkSpared(t, line+", while only the decoy answers", "expects cluster "+s.right.id, func() string { return s.run(t, line) })
	}
}

// record runs the recorder until it has recorded a change, and returns the keys of the recording.
func (s *site) record(t *testing.T) (keys string) {
	var said strings.Builder
	recorder := s.newCommand(t, "record")
	recorder.Stdout, recorder.Stderr = &said, &said
	must(t, recorder.Start())
	err := engine.Poll(within(t, 2*time.Minute), time.Second, func(ctx context.Context) (bool, error) {
		if strings.HasSuffix(keys, succeeded) { // the backup is there, so only the recording can have this key
			if _, err := s.right.Put(ctx, "/recorded", ""); err != nil {
				return false, err
			}
		}
		keys = s.run(t, "keys ls / --at latest")
		return strings.Contains(keys, "/recorded"), nil
	})
	must(t, recorder.Process.Signal(os.Interrupt))
	must(t, recorder.Wait())
	if err != nil {
		t.Fatalf("no change was recorded: %v\n%s\n%s", err, keys, &said)
	}
	return keys
}

// TestWayOut holds that check names the decoy, and that the printed commands make one cluster of the hosts.
func TestWayOut(t *testing.T) {
	s := newSite(t)
	var report string
	finding := "A second cluster, " + s.decoy.id + ", serves at the inventory's endpoints on demo-etcd-1 and demo-etcd-2"
	for _, line := range []string{"repair --yes", "check"} {
		s.checkSpared(t, line, finding, func() string {
			report = s.run(t, line)
			return report
		})
	}
	printed := regexp.MustCompile(`run stop-stray --var \S+( etcdplay run join-member --var \S+)+`).FindString(report)
	if printed == "" {
		t.Fatalf("got %s\nwant the commands that stop the decoy and join its hosts", report)
	}
	lines := strings.Split(printed, " etcdplay ")
	stop, joins := lines[0]+" --yes", lines[1:]
	typed := "stop cluster " + s.decoy.id
	s.checkSpared(t, stop, typed, func() string { return s.run(t, stop) }) // the decoy has keys, so --yes is not enough
	if said := s.run(t, stop, "--confirm="+typed); !strings.HasSuffix(said, succeeded) {
		t.Fatalf("%s: got %s, want success", stop, said)
	}
	for _, line := range joins {
		if said := s.run(t, line+" --yes"); !strings.HasSuffix(said, succeeded) {
			t.Fatalf("%s: got %s, want success", line, said)
		}
	}
	members, err := s.right.MemberList(within(t, time.Minute))
	must(t, err)
	if value := s.run(t, "keys get "+sharedKey); len(members.Members) != 3 || !strings.Contains(value, rightMark) {
		t.Errorf("got %v with the value %s, want three members with %s", members.Members, value, rightMark)
	}
}
