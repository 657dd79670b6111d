package onhost

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Tool is this program on a host, or the reason why it cannot run there.
//
// On this machine, and on a sandbox's hosts, it is the running file itself. To any other
// host the file is sent, or one beside it that is built for the host: see programFor. Do installs it permanently in etcdplay's own directory, once per
// version: /var/lib/etcdplay/bin/SHA256/etcdplay, in directories with mode 0700; below /opt/etcdplay-on-host
// if /var/lib is mounted with noexec; or below the home directory of a login that is not root. Ask must not change anything: it uses the
// installed file if there is one, else one that lasts as long as the connection: see held.go.
type Tool struct {
	Host    string // its name in the inventory
	Here    bool   // the host has the same file that runs here
	Sandbox bool   // the host is a directory of a sandbox
	Etcdutl string // version of the host's own etcdutl, such as 3.5.21; "" if it has none

	path      string // of the program on the host, installed or not
	send      program
	installed bool   // path has exactly the program to send
	parent    string // an existing directory for a temporary file
	hasGzip   bool
	hasZstd   bool
	holder    heldProgram // "" unless Find has seen that the host holds the program
	cannotRun error       // why this program cannot run there
}

// findScript prints what Find needs, one value per line. It changes nothing.
const findScript = `
uname -s; uname -m
me=$(id -u)
echo $(command -v gzip; command -v zstd)
case $me in
0)
  case ,$(findmnt -no OPTIONS -T /var/lib 2>/dev/null | tail -n 1), in
  *,noexec,*) b=/opt/etcdplay-on-host p=/opt ;;
  *) b=/var/lib/etcdplay p=/var/lib ;;
  esac ;;
*) cd "${HOME:-$(getent passwd "$me" | cut -d: -f6)}"; p=$(pwd -P) b=$p/.local/state/etcdplay ;;
esac
echo "$b"; echo "$p"
echo "$SANDBOX_ROOT"
cat /proc/sys/kernel/random/boot_id 2>/dev/null || echo none
stat -Lc %d:%i -- "$1" 2>/dev/null || echo none
f=$b/bin/$2/etcdplay
now=$(stat -c %u:%d:%i:%s:%z -- "$f" 2>/dev/null)
if ! [ -f "$f" ] || ! [ -x "$f" ] || [ -L "$f" ] || [ "${now%%:*}" != "$me" ]; then
  echo none
elif [ "$now" = "$3" ]; then
  echo "$2"
else
  # openssl is several times as fast as sha256sum on processors with SHA instructions.
  s=$(openssl dgst -sha256 -r <"$f" 2>/dev/null)
  [ "${#s}" -ge 64 ] || s=$(sha256sum <"$f")
  echo "$s"
fi
echo "$now"
etcdutl version 2>/dev/null | sed -n 's/^etcdutl version: *//p'
`

// machine is what findScript prints about a host.
type machine struct {
	system, arch     string // as uname prints them
	parent           string // an existing directory above etcdplay's own
	sandbox          string
	unpackers        string // the paths of gzip and zstd
	boot, inode      string // of the running file, if the host has it
	installed        string // SHA-256 of the installed program
	stamp            string // of that file: it changes when the file does
	etcdutl          string
	installedProgram string // its path
}

// checked has the stamps of installed programs whose sum was right, by host and sum. Computing
// the sum takes most of the time of findScript.
var checked sync.Map

// observeMachine runs findScript on the host, for a program with this SHA-256.
func observeMachine(ctx context.Context, r conn.Reader, self, sum string) (machine, error) {
	known, _ := checked.Load(r.Name() + " " + sum)
	stamp, _ := known.(string)
	res, err := r.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", findScript, "sh", self, sum, stamp}})
	if err != nil {
		return machine{}, err
	}
	said := strings.Split(string(res.Stdout), "\n")
	if len(said) < 11 {
		return machine{}, fmt.Errorf("cannot determine the machine's type: %s", firstLine(res.Stderr))
	}
	m := machine{
		system: said[0], arch: said[1], unpackers: said[2], parent: said[4], sandbox: said[5], boot: said[6], inode: said[7],
		installed: said[8], stamp: said[9], etcdutl: strings.TrimSpace(said[10]), installedProgram: path.Join(said[3], "bin", sum, "etcdplay"),
	}
	if strings.HasPrefix(m.installed, sum) {
		checked.Store(r.Name()+" "+sum, m.stamp)
	}
	return m, nil
}

// Find finds out whether this program can run on the host, and is installed there. It
// changes nothing.
func Find(ctx context.Context, r conn.Reader) (*Tool, error) {
	if t := findHeld(ctx, r); t != nil {
		return t, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	own, err := hostProgram()
	if err != nil {
		return nil, err
	}
	if conn.IsLocalhost(r) && isRunningFile(self) { // findScript needs GNU tools
		return &Tool{Host: r.Name(), Here: true, path: self, installed: true, send: own}, nil
	}
	m, err := observeMachine(ctx, r, self, own.sum)
	if err != nil {
		return nil, err
	}
	t := &Tool{Host: r.Name(), Sandbox: m.sandbox != "", Etcdutl: m.etcdutl, parent: m.parent, send: own}
	t.hasGzip, t.hasZstd = strings.Contains(m.unpackers, "/gzip"), strings.Contains(m.unpackers, "/zstd")
	if isThisMachine(m, self) {
		t.Here, t.path, t.installed = true, self, true
		return t, nil
	}
	if m.needsOtherBuild() {
		t.send, t.cannotRun = m.findBuild(t.Host, self)
		if t.cannotRun != nil {
			return t, nil
		}
		if m, err = observeMachine(ctx, r, self, t.send.sum); err != nil {
			return nil, err
		}
	}
	t.path, t.installed = m.installedProgram, strings.HasPrefix(m.installed, t.send.sum)
	return t, nil
}

// isRunningFile reports whether the path still leads to the running binary, which an upgrade may have replaced.
func isRunningFile(self string) bool {
	file, _ := runningFile() // after any of these errors, SameFile reports false
	running, _ := os.Stat(file)
	named, _ := os.Stat(self)
	return os.SameFile(running, named)
}

func (m machine) needsOtherBuild() bool {
	return strings.ToLower(m.system) != runtime.GOOS || goArchs[m.arch] != runtime.GOARCH
}

// findBuild returns the program for the machine from beside the running file self. The error says what to do.
func (m machine) findBuild(host, self string) (program, error) {
	misfit := fmt.Sprintf("host %s runs %s on %s, but this etcdplay is built for %s/%s", host, m.system, m.arch, runtime.GOOS, runtime.GOARCH)
	if goArchs[m.arch] == "" {
		return program{}, errors.New(misfit + ". Use an etcdplay binary built for that host")
	}
	p, err := programFor(filepath.Dir(self), strings.ToLower(m.system), goArchs[m.arch])
	if err != nil {
		return program{}, fmt.Errorf("%s, and %w", misfit, err)
	}
	return p, nil
}

// WhyIncompatible says why this program cannot run on the host, and what to do; "" if nothing shows that. It is much
// faster than Find.
func WhyIncompatible(ctx context.Context, r conn.Reader) string {
	const script = `[ -n "$SANDBOX_ROOT" ] || { uname -s; uname -m; }`
	res, _ := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", script}, Unaffected: true, Brief: true}) // an error shows nothing
	said := strings.Fields(string(res.Stdout))
	if len(said) != 2 {
		return ""
	}
	m := machine{system: said[0], arch: said[1]}
	self, err := os.Executable()
	if err != nil || !m.needsOtherBuild() {
		return ""
	}
	if _, err := m.findBuild(r.Name(), self); err != nil {
		return err.Error()
	}
	return ""
}

// goArchs maps the names of uname -m to those of GOARCH.
var goArchs = map[string]string{
	"x86_64": "amd64", "aarch64": "arm64", "arm64": "arm64", "ppc64le": "ppc64le", "s390x": "s390x", "riscv64": "riscv64",
	"i686": "386", "i386": "386", "armv7l": "arm", "loongarch64": "loong64",
}

// Fits returns nil if this program can run on the host. The error says what to do.
func (t *Tool) Fits() error { return t.cannotRun }

// Installed reports whether the host already has the program.
func (t *Tool) Installed() bool { return t.installed }

// File returns the path on this machine of the program for the host.
func (t *Tool) File() (string, error) {
	own, err := hostProgram()
	switch {
	case t.cannotRun != nil || err != nil:
		return "", errors.Join(t.cannotRun, err)
	case t.send == own:
		return os.Executable()
	}
	return t.send.file, nil
}

// Ask runs a verb that changes nothing, and decodes its answer into a. q must not have
// secrets: it may be visible in the host's list of processes.
func (t *Tool) Ask(ctx context.Context, r conn.Reader, verb string, q, a any) error {
	if t.cannotRun != nil {
		return t.cannotRun
	}
	req, err := encodeRequest(q)
	if err != nil {
		return err
	}
	var res conn.Result
	if t.installed {
		res, err = r.Query(ctx, conn.Command{Argv: []string{t.path, Command, verb}, Stdin: req})
	} else {
		res, err = t.askHeld(ctx, r, verb, req)
	}
	if err != nil {
		return err
	}
	return decodeAnswer(verb, res.ExitCode, res.Stdout, res.Stderr, a)
}

// Do installs the program unless the host has or holds it, and runs a verb that may change something. An error
// that wraps conn.ErrOutcomeUnknown means that the verb may have run and may have taken
// effect. An *Error is the answer of the verb, which has ended. progress gets the number
// of bytes that were sent.
func (t *Tool) Do(ctx context.Context, h conn.Host, progress func(done, total int64), verb string, q, a any) error {
	req, err := encodeRequest(q)
	if err != nil {
		return err
	}
	if p, ok := t.held(); ok && !t.installed {
		res, err := h.Run(ctx, conn.Command{Argv: p.command(execHeld, Command, verb), Stdin: req})
		if err != nil {
			return err
		}
		if res.ExitCode != exitNotHeld {
			return decodeAnswer(verb, res.ExitCode, res.Stdout, res.Stderr, a)
		}
	}
	if err := t.Install(ctx, h, progress); err != nil {
		return err
	}
	res, err := h.Run(ctx, conn.Command{Argv: []string{t.path, Command, verb}, Stdin: req})
	if err != nil {
		return err
	}
	return decodeAnswer(verb, res.ExitCode, res.Stdout, res.Stderr, a)
}

// Install sends the program to the host, unless it is already installed.
func (t *Tool) Install(ctx context.Context, h conn.Host, progress func(done, total int64)) error {
	if t.cannotRun != nil || t.installed {
		return t.cannotRun
	}
	file, err := t.send.path()
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	attr := conn.Attr{Mode: 0o700}
	for _, dir := range []string{path.Dir(path.Dir(path.Dir(t.path))), path.Dir(path.Dir(t.path)), path.Dir(t.path)} {
		if err := h.Mkdir(ctx, dir, attr); err != nil {
			return err
		}
	}
	err = h.WriteFile(ctx, t.path, conn.File{
		Content: f, Size: info.Size(), SHA256: t.send.sum, Mode: 0o711, // a verb may start it again: see owner.Workplace
		Progress: func(n int64) { progress(n, info.Size()) },
	})
	if err != nil {
		return fmt.Errorf("installing etcdplay on host %s: %w", t.Host, err)
	}
	t.installed = true
	holders.Delete(t.Host)
	t.removeOlder(ctx, h)
	return nil
}

// keptVersions is how many other versions of the program stay on a host: other operators may be using them.
const keptVersions = 2

// removeOlder removes the versions that were installed before those. A run that needs one installs it
// again. An error only leaves one in place.
func (t *Tool) removeOlder(ctx context.Context, h conn.Host) {
	own := path.Dir(t.path)
	others, _ := h.ReadDir(ctx, path.Dir(own))
	others = slices.DeleteFunc(others, func(i conn.Info) bool {
		sum, err := hex.DecodeString(path.Base(i.Path))
		return i.Path == own || !i.Mode.IsDir() || err != nil || len(sum) != sha256.Size
	})
	slices.SortFunc(others, func(a, b conn.Info) int { return b.MTime.Compare(a.MTime) })
	for _, old := range others[min(len(others), keptVersions):] {
		if h.Remove(ctx, path.Join(old.Path, path.Base(t.path)), false) == nil {
			_ = h.Remove(ctx, old.Path, false)
		}
	}
}

// Here runs a verb in a separate process on this machine, which ends with this process.
// It is for tasks without a host, and for verbs that isolate work that may crash.
func Here(ctx context.Context, verb string, q, a any) error {
	cmd, err := Prepare(ctx, verb, q)
	if err != nil {
		return err
	}
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	debug.FreeOSMemory() // this process only waits, and the other one may need much
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %s was stopped: %w", conn.ErrOutcomeUnknown, verb, context.Cause(ctx))
	case err != nil && !errors.As(err, new(*exec.ExitError)):
		return err
	}
	return decodeAnswer(verb, cmd.ProcessState.ExitCode(), []byte(stdout.String()), []byte(stderr.String()), a)
}

// Prepare returns the process that Here would run, for a verb that is stopped instead of awaited.
func Prepare(ctx context.Context, verb string, q any) (*exec.Cmd, error) {
	file, err := hostFile()
	if err != nil {
		return nil, err
	}
	req, err := encodeRequest(q)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, file, Command, verb)
	cmd.Args[0], cmd.Stdin = os.Args[0], strings.NewReader(string(req))
	EndWithParent(cmd)
	return cmd, nil
}
