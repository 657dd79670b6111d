package configure

import (
	"bytes"
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
)

// These entries in a tree's files are what programs say there.
const (
	missing = "missing programs"           // that the host does not have
	process = "the running process"        // its command line and variables, as package proc prints them
	genuine = "the genuine program's path" // of etcd; without one, it says nothing
)

func (h tree) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	switch etcd := h.files[genuine]; {
	case c.Argv[0] != "sh" && etcd == "":
		return conn.Result{}, nil
	case c.Argv[0] != "sh":
		cmd := exec.CommandContext(ctx, etcd, c.Argv[1:]...)
		cmd.Env = []string{}
		var out, problem bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &problem
		err := cmd.Run()
		if cmd.ProcessState == nil {
			return conn.Result{}, err
		}
		return conn.Result{ExitCode: cmd.ProcessState.ExitCode(), Stdout: out.Bytes(), Stderr: problem.Bytes()}, nil
	case strings.Contains(c.Argv[2], "/proc/"):
		return conn.Result{Stdout: []byte("\nprocess 7" + strings.Repeat(" 0", 20) + "\nenviron\nargv " + h.files[process] + "\nend\n")}, nil
	}
	return conn.Result{Stdout: []byte(h.files[missing])}, nil
}

// TestGenuineRefusal has the etcd on the host judge values that only it can parse.
func TestGenuineRefusal(t *testing.T) {
	etcds := os.Getenv("ETCDPLAY_ETCDS")
	if etcds == "" {
		conntest.Skip(t, "ETCDPLAY_ETCDS does not name the folder of genuine etcds; make test-all does")
	}
	for _, release := range etcdflags.Releases() {
		files := maps.Clone(layouts["kubespray"].member)
		files[genuine] = filepath.Join(etcds, release, "etcd")
		for value, want := range map[string]string{
			"1000":       "",
			"4294967296": `refuses the settings: invalid value "4294967296" for flag -max-concurrent-streams`,
		} {
			s, err := observe(t.Context(), look(install("n1", files)), args{Settings: map[string]string{"max-concurrent-streams": value}})
			if err != nil || !strings.Contains(s.Problem, want) || s.Problem != "" && want == "" {
				t.Errorf("%s, %s: got %q, %v; want %q", release, value, s.Problem, err, want)
			}
		}
	}
}

// TestRunsOtherwise restarts a member whose files are as wanted only if its process has other
// values than they.
func TestRunsOtherwise(t *testing.T) {
	for running, want := range map[string]bool{
		"/usr/local/bin/etcd\nvariable ETCD_QUOTA_BACKEND_BYTES=8589934592": false,
		"/usr/local/bin/etcd\nvariable ETCD_QUOTA_BACKEND_BYTES=2147483648": true,
		"/usr/local/bin/etcd\x01--quota-backend-bytes=8589934592":           false,
		"/usr/local/bin/etcd\nvariable ETCD_NAME=n1":                        true,
		"/usr/bin/docker\x01run":                                            false, // what runs in it cannot be seen
		"":                                                                  false,
	} {
		files := maps.Clone(layouts["kubespray"].member)
		files[process] = running
		s, err := observe(t.Context(), look(install("n1", files)), args{Settings: map[string]string{"quota-backend-bytes": "8GiB"}})
		if err != nil || s.Problem != "" || s.needed() || s.Restart != want {
			t.Errorf("%q: got %+v, %v; want a restart: %t", running, s, err, want)
		}
	}
}

// TestNoProgram refuses a new host that could not run etcd with the settings of its model.
func TestNoProgram(t *testing.T) {
	host := install("n4", map[string]string{missing: "/usr/local/bin/etcd\n"})
	initial := "n1=http://10.0.0.1:2380,n4=http://10.0.0.4:2380"
	s, err := observe(t.Context(), look(host, install("n1", layouts["configuration file"].member)), args{Member: memberOf("n4"), InitialCluster: &initial, Like: []string{"n1"}})
	if err != nil || !strings.Contains(s.Problem, "on n4, the binary /usr/local/bin/etcd does not exist (/etc/systemd/system/etcd.service:2)") {
		t.Errorf("got %q, %v", s.Problem, err)
	}
}
