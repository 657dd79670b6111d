package scripttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
)

// etcdctlCommand runs the etcdctl of one release against the host named, from
// outside: with what the inventory of the script's sandbox names, and with none
// of our code.
func etcdctlCommand(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 3 {
		ts.Fatalf("usage: [!] etcdctl VERSION HOST ARGUMENT…")
	}
	s := script.Sandbox(ts)
	cmd := exec.Command(filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), args[0], "etcdctl"), args[2:]...)
	names := []string{"CACERT", "CERT", "KEY", "USER"}
	if s.API() == 2 {
		names = []string{"CA_FILE", "CERT_FILE", "KEY_FILE", "USERNAME"}
	}
	cmd.Env = []string{"ETCDCTL_ENDPOINTS=" + script.ClientURLs(ts, args[1:2])[0]}
	if args[0] == "3.4" {
		cmd.Env = append(cmd.Env, fmt.Sprintf("ETCDCTL_API=%d", s.API()))
	}
	ca, cert, key := s.ClientFiles()
	user, err := script.Password(s)
	ts.Check(err)
	if user != "" {
		user = "root:" + user
	}
	for i, value := range []string{ca, cert, key, user} {
		if value != "" {
			cmd.Env = append(cmd.Env, "ETCDCTL_"+names[i]+"="+value)
		}
	}
	cmd.Stdout, cmd.Stderr = ts.Stdout(), ts.Stderr()
	if err := cmd.Run(); (err != nil) != neg {
		ts.Fatalf("etcdctl %s: %v", strings.Join(args, " "), err)
	}
}
