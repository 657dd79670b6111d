package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// borrowedMaster is a ControlMaster that the operator has opened, for example with a second factor. etcdplay only
// opens sessions on it, and never closes it.
type borrowedMaster struct {
	options []string        // make an ssh use it
	use     context.Context // ends when the master is not used any more, which ends etcdplay's sessions on it
	release context.CancelFunc
	process string // what ssh -O check has said, which includes the process ID
}

// These say why the operator's master cannot be used.
var (
	errMasterSilent = errors.New("it does not answer: close it with ssh -O exit, and open it again")
	errMasterFull   = errors.New("sshd allows no further session on it: close other sessions, or raise MaxSessions in sshd_config")
)

var (
	// anyKeyPattern matches the fingerprint of a host key, also if the key is in a certificate.
	anyKeyPattern = lazyregexp.New(`(?m)^debug1: Server host (?:key|certificate): \S+ (SHA256:[^\s,]+)`)
	// loginStagePattern matches what ssh logs only after it has accepted the host key.
	loginStagePattern = lazyregexp.New(`(?m)^debug1: SSH2_MSG_SERVICE_ACCEPT received`)
)

// connect uses the operator's master if that leads to the host, and otherwise starts a master of its own.
func (o *openSSH) connect(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(o.life, cancel)()
	path := o.readControlPath(ctx, o.config.Address)
	m := o.findMaster(ctx, path)
	if m == nil {
		return o.startMaster(ctx)
	}
	fingerprint, err := o.probeHostKey(ctx)
	if err != nil {
		return err
	}
	unusable := o.checkDestination(ctx, m, path, fingerprint)
	if unusable == nil {
		m.use, m.release = context.WithCancel(o.life)
		o.borrowed = m
		go o.watchMaster(m)
		return nil
	}
	if err := o.startMaster(ctx); err != nil {
		return fmt.Errorf("%w; the ControlMaster at %s was not used, because %w", err, path, unusable)
	}
	return nil
}

// runSSH runs the system's ssh to its end, but not longer than limit.
func runSSH(ctx context.Context, limit time.Duration, stdin string, args ...string) (out, said string, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "ssh", args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the run continues after Ctrl-C
	cmd.WaitDelay = time.Second                           // a master may keep the streams open
	err = cmd.Run()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return stdout.String(), stderr.String(), err
}

// readControlPath returns the ControlPath that the operator's configuration has for an address; "" if it has none.
func (o *openSSH) readControlPath(ctx context.Context, address string) string {
	if o.config.SSHConfig == "" {
		return ""
	}
	out, _, _ := runSSH(ctx, settleTimeout, "", append(o.loginArgs(), "-G", "--", address)...) // the login reports a bad configuration
	_, rest, _ := strings.Cut(out, "\ncontrolpath ")
	path, _, _ := strings.Cut(rest, "\n")
	return path
}

// findMaster returns the master that listens at path, or nil.
func (o *openSSH) findMaster(ctx context.Context, path string) *borrowedMaster {
	if path == "" {
		return nil
	}
	// Older versions of ssh -G print the path with its tokens, which the other options then fill in.
	value := `"` + path + `"`
	if _, err := os.Stat(path); err == nil {
		value = quoteFiles(path)
	}
	m := &borrowedMaster{options: append(clientOptions(value), "-o", "HostName="+o.target.address, "-l", o.target.user, "-p", strconv.Itoa(o.target.port))}
	m.process = o.askForProcess(ctx, m)
	if m.process == "" {
		return nil
	}
	return m
}

// askForProcess returns how the master at the path of m names its process; "" if no master answers there.
func (o *openSSH) askForProcess(ctx context.Context, m *borrowedMaster) string {
	_, said, err := runSSH(ctx, o.config.ConnectTimeout, "", slices.Concat(m.options, []string{"-O", "check", "--", o.config.Address})...)
	if err != nil {
		return ""
	}
	return said
}

// keepsBorrowed reports whether the master that was checked still runs, and otherwise forgets it. The caller has locked o.mu.
func (o *openSSH) keepsBorrowed() bool {
	m := o.borrowed
	if m == nil {
		return false
	}
	if o.askForProcess(m.use, m) == m.process {
		return true
	}
	m.release()
	o.borrowed = nil
	return false
}

// probeHostKey checks the host key as a login would, and returns its fingerprint. A master cannot be asked for the key
// that it has accepted, so this takes a new connection, which offers no credentials.
func (o *openSSH) probeHostKey(ctx context.Context) (string, error) {
	args := append(o.loginArgs(), "-o", "ControlPath=none", "-o", "PreferredAuthentications=none", "--", o.config.Address, "exit")
	_, said, err := runSSH(ctx, o.loginTimeout(), "", args...)
	keys := anyKeyPattern.FindAllStringSubmatch(said, -1)
	isAccepted := len(keys) > 0 && len(loginStagePattern.FindAllStringSubmatch(said, -1)) >= len(keys) // jump hosts may log theirs too
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case isAccepted:
		return keys[len(keys)-1][1], o.checkShownKey(said)
	case errors.Is(err, context.DeadlineExceeded):
		return "", errSSHTimeout
	}
	return "", masterError(fileToAddTo(o.knownHosts), said)
}

const (
	// describeLoginScript prints whether the session belongs to a user, the address of sshd, and the usual host keys.
	describeLoginScript = `[ "$(id -u)" = "$(id -u -- %s)" ] && echo 'same user'
echo "endpoint $3 $4"
cat /etc/ssh/ssh_host_*.pub`
	// scanKeysScript asks the session's own sshd for its host keys.
	scanKeysScript = `ssh-keyscan -p "$4" "$3"`
)

// runOnMaster runs a script as the user of the master. Its arguments are the fields of SSH_CONNECTION.
func (o *openSSH) runOnMaster(ctx context.Context, m *borrowedMaster, limit time.Duration, script string) ([]string, error) {
	script = "PATH=" + programPath + "\nset -- $SSH_CONNECTION\necho\n" + script + "\nexit 0\n"
	out, said, err := runSSH(ctx, limit, script, slices.Concat(m.options, []string{"--", o.config.Address, "exec /bin/sh"})...)
	switch {
	case strings.Contains(said, sessionRefused):
		return nil, errMasterFull
	case errors.Is(err, context.DeadlineExceeded):
		return nil, errMasterSilent
	case err != nil:
		return nil, fmt.Errorf("a session on it has failed (%w): %s", err, prose.LastLine(said))
	}
	return strings.Split(out, "\n"), nil
}

// checkDestination returns why a master must not be used for this host, or nil. ssh itself uses whatever listens at
// the ControlPath, even if that is a login to another machine.
func (o *openSSH) checkDestination(ctx context.Context, m *borrowedMaster, path, fingerprint string) error {
	const remedy = "give each login its own ControlPath, such as ~/.ssh/master-%C"
	lines, err := o.runOnMaster(ctx, m, o.config.ConnectTimeout, fmt.Sprintf(describeLoginScript, quote(o.target.user)))
	if err != nil {
		return err
	}
	if !slices.Contains(lines, "same user") {
		return fmt.Errorf("it is not a login of the user %s: %s", o.target.user, remedy)
	}
	// Cloned machines may share a host key, so the address counts too. Behind NAT, only the path tells them apart.
	address, port, _ := net.SplitHostPort(o.config.Shared.findPeer(o.target.addr())) // this package has joined them
	isSameEndpoint := slices.Contains(lines, "endpoint "+address+" "+port)
	const otherHost = "127.0.0.254" // ssh -G does not connect
	if !isSameEndpoint && o.readControlPath(ctx, otherHost) == path {
		return fmt.Errorf("it leads to another address than %s: %s", o.target.addr(), remedy)
	}
	if hasKey(lines, fingerprint) {
		return nil
	}
	lines, err = o.runOnMaster(ctx, m, o.config.ConnectTimeout, scanKeysScript)
	if err != nil || hasKey(lines, fingerprint) {
		return err
	}
	return fmt.Errorf("its machine shows the host key %s neither in /etc/ssh nor to ssh-keyscan: %s", fingerprint, remedy)
}

// hasKey reports whether one of the lines has the public key with this fingerprint.
func hasKey(lines []string, fingerprint string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line)) // it takes the host name of ssh-keyscan for an option
		return err == nil && ssh.FingerprintSHA256(key) == fingerprint
	})
}

// watchMaster ends etcdplay's sessions when the host stops answering. The operator's master may have no keepalive.
func (o *openSSH) watchMaster(m *borrowedMaster) {
	defer m.release()
	for pause(m.use, o.config.Keepalive, nil) == nil {
		_, err := o.runOnMaster(m.use, m, 3*o.config.Keepalive, ":")
		if errors.Is(err, errMasterSilent) {
			return
		}
	}
}

// explainBorrowedRefusal returns the error of a forwarding that has failed on the operator's master. Only the master
// learns sshd's reason, so the failure does not prove that nothing listens at addr.
func explainBorrowedRefusal(addr string) error {
	return fmt.Errorf("%s: %w, or cannot connect there; your ControlMaster does not pass on the reason", addr, conn.ErrNoForwarding)
}
