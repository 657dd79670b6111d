package fleettest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// temporal is a server of testdata/temporal, on a loopback address of its own.
type temporal struct {
	*process
	host string
	argv []string
}

func startTemporal(t testing.TB, flags ...string) *temporal {
	program := os.Getenv("ETCDPLAY_TEMPORAL_SERVER")
	if program == "" || testing.Short() {
		conntest.Skip(t, "needs the program of testdata/temporal in ETCDPLAY_TEMPORAL_SERVER, as make test has it")
	}
	s := &temporal{host: fmt.Sprintf("127.%d.%d.%d", 1+rand.N(250), rand.N(250), 200+rand.N(50))}
	s.argv = append([]string{program, "-host", s.host, "-sqlite", filepath.Join(t.TempDir(), "temporal.db")}, flags...)
	if isThorough() {
		s.argv = append(s.argv, "-postgres", startPostgres(t, s.host))
	}
	s.start(t)
	return s
}

func (s *temporal) start(t testing.TB) {
	s.process = start(t, exec.Command(s.argv[0], s.argv[1:]...))
	s.awaitOutput(t, "Temporal is ready")
	s.isQuiet = true
}

func (s *temporal) address() string { return s.host + ":7233" }

// startPostgres starts Debian's PostgreSQL with new data, and returns its address.
func startPostgres(t testing.TB, host string) string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		t.Fatal("needs Debian's package postgresql")
	}
	dir, err := os.MkdirTemp("", "etcdplay-postgres")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	attr := &syscall.SysProcAttr{}
	if os.Geteuid() == 0 { // which PostgreSQL refuses
		const nobody = 65534
		attr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		must(t, os.Chown(dir, nobody, nobody))
	}
	run := func(program string, args ...string) *process {
		cmd := exec.Command(filepath.Join(filepath.Dir(found[0]), program), append(args, "-D", dir)...)
		cmd.Dir, cmd.SysProcAttr = "/", attr
		return start(t, cmd)
	}
	run("initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-A", "trust", "-U", "postgres").awaitOutput(t, "Success")
	server := run("postgres", "-h", host, "-p", "7432", "-k", "")
	t.Cleanup(func() { // a killed one would leave shared memory behind
		sendSignal(syscall.SIGINT, server.Process.Pid)
		<-server.ended
	})
	server.awaitOutput(t, "ready to accept connections")
	return host + ":7432"
}
