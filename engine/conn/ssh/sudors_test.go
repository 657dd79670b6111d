package ssh_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// sudoRS acts like sudo-rs 0.2.8, which is the sudo of Ubuntu 25.10, for a user whose
// password is "right". The prompt and the messages are those of its source.
const sudoRS = `#!/bin/sh
allowed=/bin/sh tries=3
while :; do
	case $1 in
	-n) n=1 ;;
	-S | -k) ;;
	-p) prompt=$2; shift ;;
	--) shift; break ;;
	esac
	shift
done
if [ "$1" != "$allowed" ]; then
	echo "sudo: I'm sorry $USER. I'm afraid I can't do that" >&2
	exit 1
fi
if [ -n "$n" ]; then
	echo 'sudo: interactive authentication is required' >&2
	exit 1
fi
try=1
while :; do
	printf '[sudo: %s] Password: ' "$prompt" >&2
	IFS= read -r word || exit 1
	[ "$word" != right ] || exec "$@"
	if [ "$try" = "$tries" ]; then
		echo "sudo: Maximum $try incorrect authentication attempts" >&2
		exit 1
	fi
	echo 'sudo: Authentication failed, try again.' >&2
	try=$((try + 1))
done
`

// mountOver replaces a file or directory for the server alone, which has its own mounts.
func mountOver(t *testing.T, s *server, file, target string) {
	t.Helper()
	mount := conn.Command{Argv: []string{"mount", "--bind", file, target}}
	if r, err := open(t, s.config()).Run(t.Context(), mount); err != nil || r.ExitCode != 0 {
		t.Fatalf("mount: %v: %s", err, r.Stderr)
	}
}

// replaceSudo returns an empty file that the server runs in place of sudo.
func replaceSudo(t *testing.T, s *server) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "sudo")
	if err := os.WriteFile(program, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	mountOver(t, s, program, findProgram(t, "sudo"))
	return program
}

// TestSudoRS tells the refusals of sudo-rs apart, and becomes root with its password.
func TestSudoRS(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		skipNotRoot(t)
	}
	s := startServer(t, "MaxSessions 1")
	program := replaceSudo(t, s)
	for _, row := range []struct{ what, program, password, says string }{
		{"the right password", sudoRS, "right", ""},
		{"no password", sudoRS, "", "sudo requires a password: set become_password_env"},
		{"a wrong password", sudoRS, "wrong", "sudo: wrong password"},
		{"a wrong password with passwd_tries=1", strings.Replace(sudoRS, "tries=3", "tries=1", 1), "wrong", "sudo: wrong password"},
		{"a command that is not allowed", strings.Replace(sudoRS, "allowed=/bin/sh", "allowed=/bin/ls", 1), "right", "sudo does not allow this user to run a shell"},
		{"no sudo", "#!/nonexistent\n", "right", "the host has no sudo"}, // the shell then says "not found"
	} {
		writeFile(t, program, row.program)
		c := s.config()
		c.Become = "sudo"
		if row.password != "" {
			c.BecomePassword = func(context.Context) ([]byte, error) { return []byte(row.password), nil }
		}
		err := open(t, c).Connect(t.Context())
		if row.says == "" && err != nil || row.says != "" && (!errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), row.says)) {
			t.Errorf("%s: got %v, want %q", row.what, err, row.says)
		}
	}
}

// TestSudoersForBoth holds that the printed rules mean the same to sudo and to sudo-rs,
// which compares arguments literally and has no requiretty.
func TestSudoersForBoth(t *testing.T) {
	for _, password := range []bool{false, true} {
		lines, err := ssh.Sudoers("core", password)
		if err != nil {
			t.Fatal(err)
		}
		if strings.ContainsAny(lines, "*?") || strings.Contains(lines, "requiretty") {
			t.Errorf("sudo-rs reads these lines differently: %s", lines)
		}
	}
}
