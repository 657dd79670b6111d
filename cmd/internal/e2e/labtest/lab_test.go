// Package labtest runs etcdplay against real hosts: containers with systemd, sshd
// and a network of their own, which testdata/lab/lab.sh boots on this machine. It
// knows how an operator reaches hosts and what a playbook does to them, and nothing
// of how it is made. Begin reading with TestLabScaleAndReplace. Only root can boot
// the hosts: make test-all ONLY=lab.
package labtest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

func TestMain(m *testing.M) {
	code := programtest.Run(m)
	if installed.dir != "" {
		_ = os.RemoveAll(installed.dir) // the tests are over, and have failed or not
	}
	os.Exit(code)
}

// installed is the part of the hosts' file system that has etcdplay where an earlier run
// leaves it. All labs share it.
var installed struct {
	once sync.Once
	dir  string
	err  error
}

// installProgram makes that part.
func installProgram(exe string) error {
	program, err := os.ReadFile(exe)
	if err != nil {
		return err
	}
	if installed.dir, err = os.MkdirTemp("", "program"); err != nil {
		return err
	}
	state := filepath.Join(installed.dir, "var/lib/etcdplay")
	dir := filepath.Join(state, "bin", fmt.Sprintf("%x", sha256.Sum256(program)))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, private := range []string{state, filepath.Dir(dir), dir} {
		if err := os.Chmod(private, 0o700); err != nil {
			return err
		}
	}
	if err := os.Chmod(installed.dir, 0o755); err != nil { // it becomes the hosts' root folder
		return err
	}
	return os.WriteFile(filepath.Join(dir, "etcdplay"), program, 0o700)
}

// lab is real hosts on this machine, each with systemd, sshd and a network of
// its own (see testdata/lab/lab.sh). The program runs inside their network, as
// on an operator's machine. Only root can make one: `make test-all ONLY=lab`.
type lab struct {
	t       *testing.T
	dir     string
	script  string
	exe     string // the program
	version string // of etcd
	hosts   int
	state   string // the folder of the program's records
	files   string // inventories
	env     []string
	// loopback says that clients are served on 127.0.0.1 of each host only.
	loopback bool
	// connection is what the inventory's connection says besides the login.
	connection string
	pki        string // the folder of certificates, where the cluster wants them and a password
	locked     bool   // clients need that password
	layout     string // of the inventory; empty is what an inventory says if it says nothing

	installation *programtest.Layout   // how etcd is on the hosts, where that is neither of the lab's own ways
	named        func(host int) string // how URLs name a host; nil for its address
	names        string                // a file for /etc/hosts of the operator's machine; empty for none

	releases map[string]string // the versions in the folder that publish makes, by minor release
	source   string            // where etcdplay finds them
}

// labPassword is that of etcd's user root, where the cluster wants one.
const labPassword = "lab-etcd-password"

func (l *lab) scheme() string {
	if l.pki != "" {
		return "https"
	}
	return "http"
}

// client is the client URL of a host.
func (l *lab) client(host int) string { return l.url(host, "2379") }

func (l *lab) url(host int, port string) string {
	name := address(host)
	if l.named != nil {
		name = l.named(host)
	}
	return l.scheme() + "://" + net.JoinHostPort(name, port)
}

// inHub is the arguments of the lab's script that run a command on the operator's machine.
func (l *lab) inHub(command ...string) []string {
	args := []string{"exec", l.dir}
	if l.names != "" { // the command has mounts of its own
		args = append(args, "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, l.names)
	}
	return append(args, command...)
}

// newLab boots a lab with an etcd of this minor release on its hosts, or skips.
// Labs do not see each other, so tests with one run side by side. The hosts have
// etcdplay from an earlier run, so that its 60 MB are not sent to each of them again.
func newLab(t *testing.T, version string, hosts int) *lab {
	t.Helper()
	return bootLab(t, version, hosts, true)
}

// newFreshLab is newLab with hosts that etcdplay has never been on.
func newFreshLab(t *testing.T, version string, hosts int) *lab {
	t.Helper()
	return bootLab(t, version, hosts, false)
}

// bootLab lays layers, made by testdata/lab/layer.sh, over the file system of the hosts.
func bootLab(t *testing.T, version string, hosts int, program bool, layers ...string) *lab {
	t.Helper()
	return bootLabFrom(t, "rootfs", version, hosts, program, layers...)
}

// bootLabFrom is bootLab with another root file system that testdata/tools.sh has made.
func bootLabFrom(t *testing.T, rootfs, version string, hosts int, program bool, layers ...string) *lab {
	t.Helper()
	root := os.Getenv("ETCDPLAY_LAB")
	switch {
	case root == "":
		t.Skip("ETCDPLAY_LAB is not set: this test is for make test-all ONLY=lab")
	case runtime.GOOS != "linux" || os.Geteuid() != 0:
		conntest.Skip(t, "the lab needs Linux, and root for namespaces and containers")
	}
	for _, needed := range []string{"systemd-nspawn", "ip", "ssh", "ssh-keygen"} {
		if _, err := exec.LookPath(needed); err != nil {
			conntest.Skip(t, "the lab needs the program "+needed)
		}
	}
	t.Parallel()
	defer rig.SetUp(t)()
	script, err := filepath.Abs("../../../../testdata/lab/lab.sh")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(root, "t")
	if err != nil {
		t.Fatal(err)
	}
	l := &lab{
		t: t, script: script, exe: programtest.Program(t), version: version, hosts: hosts, state: t.TempDir(), files: t.TempDir(),
		dir: dir,
	}
	l.downAtEnd()
	system := strings.Join(append(layers, filepath.Join(root, rootfs)), ":")
	if program {
		installed.once.Do(func() { installed.err = installProgram(l.exe) })
		if installed.err != nil {
			t.Fatal(installed.err)
		}
		system = installed.dir + ":" + system
	}
	l.lab("up", l.dir, system, filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), version), fmt.Sprint(hosts))
	return l
}

// downAtEnd ends the lab with its test. If that is killed, make test finds the link, and ends it.
func (l *lab) downAtEnd() {
	t := l.t
	if err := os.Symlink(l.dir, filepath.Join(t.TempDir(), "lab-that-is-up")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if out, err := exec.Command(l.script, "down", l.dir).CombinedOutput(); err != nil {
			t.Errorf("the lab does not go down: %v\n%s", err, out)
		}
	})
}

// lab runs the lab's script.
func (l *lab) lab(args ...string) {
	l.t.Helper()
	if err := l.tryLab(args...); err != nil {
		l.t.Fatal(err)
	}
}

func (l *lab) tryLab(args ...string) error {
	if out, err := exec.Command(l.script, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("lab.sh %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

// shell runs a command on a host, as root and not by ssh: what the tests do to the
// hosts does not go through what they test.
func (l *lab) shell(host int, command string) string {
	l.t.Helper()
	out, err := l.tryShell(host, command)
	if err != nil {
		l.t.Fatalf("host %d: %s: %v", host, command, err)
	}
	return out
}

func (l *lab) tryShell(host int, command string) (string, error) {
	cmd := exec.Command(l.script, "on", l.dir, fmt.Sprint(host), command)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s%s", err, out, errs.String())
	}
	return string(out), err
}

// listenOnAddress is what an inventory says of the client port of a host if it
// says nothing.
func listenOnAddress(host int) string {
	return "http://" + address(host) + ":2379,http://0.0.0.0:4001"
}

func address(host int) string  { return fmt.Sprintf("10.240.0.%d", host) }
func hostName(host int) string { return fmt.Sprintf("demo-etcd-%d", host) }

// dropin is the configuration of a member, as the shipped template says it for
// the defaults of an inventory.
func dropin(host int, initial []string, state, listen string) string {
	return fmt.Sprintf(`[Service]
ExecStart=
ExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \
  --name="%[1]s" \
  --listen-peer-urls="http://0.0.0.0:2380" \
  --listen-client-urls="%[5]s" \
  --initial-advertise-peer-urls="http://%[2]s:2380" \
  --initial-cluster="%[3]s" \
  --initial-cluster-state="%[4]s" \
  --initial-cluster-token="lab-token" \
  --advertise-client-urls="http://%[2]s:2379"
`, hostName(host), address(host), strings.Join(initial, ","), state, listen)
}

// bootstrap makes a cluster of the first hosts, as Container Linux's own tool
// would have made it. In listen, %h stands for a host's address; empty is what an
// inventory says if it says nothing.
func (l *lab) bootstrap(members int, listen string) {
	l.t.Helper()
	defer rig.SetUp(l.t)()
	args := []string{"cluster", l.dir, fmt.Sprint(members)}
	if listen != "" {
		args = append(args, listen)
	}
	l.lab(args...)
	l.loopback = strings.HasPrefix(listen, "http://127.0.0.1")
	for host := 1; host <= members; host++ {
		l.eventually(hostName(host)+" serves", func() bool {
			_, err := l.try(host, "endpoint", "health")
			return err == nil
		})
	}
	l.etcdctl(1, "put", "greeting", "hello")
}

// try runs etcdctl of the lab's release against the member of a host: from
// outside, unless clients are served on the host only.
func (l *lab) try(host int, args ...string) (string, error) {
	if l.loopback {
		return l.tryShell(host, "ETCDCTL_API=3 /opt/etcd/etcdctl --endpoints=http://127.0.0.1:2379 "+strings.Join(args, " "))
	}
	etcdctl := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), l.version, "etcdctl")
	cmd := exec.Command(l.script, append(l.inHub(etcdctl, "--endpoints="+l.client(host)), args...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	cmd.Env = append(os.Environ(), "ETCDCTL_API=3")
	if l.pki != "" {
		cmd.Env = append(cmd.Env, "ETCDCTL_CACERT="+l.pki+"/ca.pem", "ETCDCTL_CERT="+l.pki+"/client.pem", "ETCDCTL_KEY="+l.pki+"/client-key.pem")
	}
	if l.pki != "" || l.locked {
		cmd.Env = append(cmd.Env, "ETCDCTL_USER=root:"+labPassword)
	}
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, errs.String())
	}
	return string(out), err
}

// etcdctl runs it as try does, and it has to succeed: on a busy machine a leader
// may lose its lead at any time, and what was asked meanwhile is asked again.
func (l *lab) etcdctl(host int, args ...string) string {
	l.t.Helper()
	limit := time.Now().Add(rig.Scale(time.Minute))
	for {
		out, err := l.try(host, append(args, "--dial-timeout=60s", "--command-timeout=60s")...)
		switch {
		case err == nil:
			return out
		case time.Now().After(limit) || !unled.MatchString(err.Error()):
			l.t.Fatalf("etcdctl %s: %v", strings.Join(args, " "), err)
		}
		l.t.Logf("once more: etcdctl %s: %v", strings.Join(args, " "), err)
		time.Sleep(time.Second)
	}
}

// unled matches what etcd says while it elects another leader.
var unled = regexp.MustCompile(`leader changed|no leader|etcdserver: request timed out`)

func (l *lab) eventually(what string, ok func() bool) {
	l.t.Helper()
	limit := time.Now().Add(rig.Scale(3 * time.Minute)) // of a slow machine
	for pause := 100 * time.Millisecond; !ok(); pause = min(2*pause, time.Second) {
		if time.Now().After(limit) {
			l.t.Fatalf("timed out waiting until %s", what)
		}
		time.Sleep(pause)
	}
}

// inventory writes the inventory of the lab. member is what the block of a host
// says besides its address.
func (l *lab) inventory(user string, members int, member func(host int) string) string {
	l.t.Helper()
	become := ""
	switch user {
	case "root":
	case "ops":
		l.env = append(l.env, "OPS_PASSWORD=lab-ops-password")
		become = "\n  become = \"sudo\"\n  become_password_env = \"OPS_PASSWORD\""
	default:
		become = "\n  become = \"sudo\""
	}
	var b strings.Builder
	fmt.Fprintf(&b, `inventory {
  language = 1
}

connection "ssh" {
  user           = %q
  identity_files = [%q]
  known_hosts    = %q%s
}

cluster "lab" {
  token   = "lab-token"
  members = [`, user, filepath.Join(l.dir, "id"), filepath.Join(l.dir, "known_hosts"), become+l.connection)
	for host := 1; host <= members; host++ {
		fmt.Fprintf(&b, "%q, ", hostName(host))
	}
	b.WriteString("]\n")
	if l.layout != "" {
		fmt.Fprintf(&b, "  layout  = %q\n", l.layout)
	}
	b.WriteString(l.securityBlocks() + "}\n")
	for host := 1; host <= l.hosts; host++ {
		more := ""
		if member != nil {
			more = member(host)
		}
		fmt.Fprintf(&b, "\nhost %q {\n  address = %q\n%s}\n", hostName(host), address(host), more)
	}
	path := filepath.Join(l.files, fmt.Sprintf("%s-%d.hcl", user, members))
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		l.t.Fatal(err)
	}
	return path
}

// command is etcdplay inside the hosts' network, in the environment of somebody
// whose ssh agent has gone.
func (l *lab) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, l.script, append(l.inHub(l.exe), args...)...)
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+l.state, "HOME="+l.files, "SSH_AUTH_SOCK="+filepath.Join(l.dir, "gone"), "NO_COLOR=1")
	cmd.Env = append(cmd.Env, l.env...)
	cmd.WaitDelay = 5 * time.Second
	return cmd
}

// attempt runs the program, and returns all it printed and its exit code: -1 if it was killed.
func (l *lab) attempt(env []string, args ...string) (string, int) {
	ctx, cancel := context.WithTimeout(l.t.Context(), rig.Scale(8*time.Minute))
	defer cancel()
	cmd := l.command(ctx, args...)
	cmd.Env = append(cmd.Env, env...)
	out, _ := cmd.CombinedOutput() // the exit code says it
	return string(out), cmd.ProcessState.ExitCode()
}

// etcdplay runs the program, which must end with this exit code, and returns all
// it printed.
func (l *lab) etcdplay(code int, args ...string) string {
	l.t.Helper()
	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), rig.Scale(8*time.Minute))
	defer cancel()
	cmd := l.command(ctx, append([]string{"--verbose"}, args...)...) // tests read every task
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != code {
		l.t.Fatalf("etcdplay %s: %v, want exit code %d\n%s", strings.Join(args, " "), err, code, out)
	}
	l.t.Logf("%.1f s: etcdplay %s", time.Since(begun).Seconds(), strings.Join(args[:min(2, len(args))], " "))
	return string(out)
}

// runInit returns the inventory that init prints, without its remarks on jobs that would be refused.
func (l *lab) runInit(args ...string) string {
	l.t.Helper()
	var remarks strings.Builder
	cmd := l.command(l.t.Context(), append([]string{"init"}, args...)...)
	cmd.Stderr = &remarks
	inventory, err := cmd.Output()
	if err != nil {
		l.t.Fatalf("etcdplay init: %v\n%s", err, &remarks)
	}
	return string(inventory)
}

// member is one of the cluster, as etcdctl tells.
type labMember struct {
	ID         uint64   `json:"ID"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
	IsLearner  bool     `json:"isLearner"`
}

// members lists those of the cluster, by name.
func (l *lab) members(via int) map[string]labMember {
	l.t.Helper()
	var list struct {
		Members []labMember `json:"members"`
	}
	if err := json.Unmarshal([]byte(l.etcdctl(via, "member", "list", "-w", "json")), &list); err != nil {
		l.t.Fatal(err)
	}
	byName := map[string]labMember{}
	for _, m := range list.Members {
		byName[m.Name] = m
	}
	return byName
}

// whole fails unless the cluster has exactly these hosts as healthy voters, with
// the data that bootstrap wrote.
func (l *lab) whole(hosts ...int) {
	l.t.Helper()
	got := l.members(hosts[0])
	for _, host := range hosts {
		m, ok := got[hostName(host)]
		if !ok || m.IsLearner || !slices.Equal(m.PeerURLs, []string{l.url(host, "2380")}) {
			l.t.Errorf("member %s: %+v", hostName(host), m)
		}
		l.etcdctl(host, "endpoint", "health")
		if out := l.etcdctl(host, "get", "greeting", "--print-value-only", "--consistency=s"); out != "hello\n" {
			l.t.Errorf("%s has the greeting %q", hostName(host), out)
		}
	}
	if len(got) != len(hosts) {
		l.t.Errorf("members %v, want hosts %v", got, hosts)
	}
}

// wreck kills the member on a host and spoils its log. Without any log it could
// come back to life under its old ID.
func (l *lab) wreck(host int) {
	l.t.Helper()
	unit, data := l.service()
	l.shell(host, fmt.Sprintf(`systemctl kill -s KILL %[1]s
for f in %[2]s/member/wal/*.wal; do head -c 4096 /dev/urandom | dd of="$f" conv=notrunc status=none || exit 1; done
systemctl kill -s KILL %[1]s; true`, unit, data))
}

// addDropin adds this line to the service of etcd's unit on a host, by a file of
// its own.
func (l *lab) addDropin(host int, name, line string) {
	l.t.Helper()
	unit, _ := l.service()
	l.shell(host, fmt.Sprintf(`mkdir -p /etc/systemd/system/%[1]s.service.d && cat >/etc/systemd/system/%[1]s.service.d/10-%[2]s.conf <<'END' && systemctl daemon-reload
[Service]
%[3]s
END`, unit, name, line))
}

// service is the unit of etcd in the lab's layout, and its data directory.
func (l *lab) service() (unit, data string) {
	if l.installation != nil {
		return strings.TrimSuffix(l.installation.Unit, ".service"), l.installation.DataDir
	}
	if l.layout == "debian" {
		return "etcd", "/var/lib/etcd/default"
	}
	return "etcd-member", "/var/lib/etcd"
}

// expectNoDifference holds for an inventory that init has just written.
func (l *lab) expectNoDifference(inventory string) {
	l.t.Helper()
	if out := l.etcdplay(0, "apply", "--dry-run", "--detailed-exitcode", "-i", inventory); !strings.Contains(out, "No changes.") {
		l.t.Errorf("apply finds a difference:\n%s", out)
	}
}
