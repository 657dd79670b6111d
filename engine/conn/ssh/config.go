package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/sshrules"
)

// Config says how to connect to one host. Only Address is required. A zero field
// takes its value from the file SSHConfig, if that sets it, or else has the default
// that is documented here.
type Config struct {
	Name    string // the host's name in the inventory; empty means Address
	Address string // a host name or an IP address, or an alias of SSHConfig
	Port    int    // zero means 22
	User    string // empty means the name of the local user

	IdentityFiles []string // private keys, or public ones whose private key the agent has, each used with its certificate NAME-cert.pub if there is one. Empty means ~/.ssh/id_ed25519, id_ecdsa and id_rsa
	AgentSocket   string   // of the ssh agent; empty means no agent

	KnownHosts    []string // files, of which unreadable lines are passed over; empty means ~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts
	HostKeyPolicy string   // "strict" (also if empty) or "accept-new"
	AcceptedKeys  string   // the known_hosts file of etcdplay, to which accept-new adds keys

	ProxyJump string // jump hosts, [user@]host[:port], separated by commas; "none" means none
	SSHConfig string // path of an OpenSSH client configuration, which may be missing; if it is that of the user, the configuration of the machine counts too. Empty means none

	Become string // "none" (also if empty) or "sudo"

	// BecomePassword returns the password for sudo; nil means that there is none. It
	// is called each time that sudo needs it, also by several goroutines at once. The
	// result is overwritten after use.
	BecomePassword func(ctx context.Context) ([]byte, error)

	// SudoAnswers limits how often a wrong password is sent. All connections of a command should
	// have the same; nil means that only those with the same Shared do.
	SudoAnswers *SudoAnswers

	// AskPassphrase returns the passphrase of an encrypted private key; nil means
	// that such a key cannot be used. The result is overwritten after use.
	AskPassphrase func(ctx context.Context, file string) ([]byte, error)

	ConnectTimeout time.Duration // zero means 10 s
	Keepalive      time.Duration // a connection is closed after three intervals without an answer; zero means 15 s
	Reconnect      time.Duration // how long to try to reconnect in order to find the outcome of a change; zero means 60 s

	Transport string // "native" (also if empty) or "openssh", the system's ssh program
	Epoch     uint64 // returned by an earlier Fence; zero means that changes are not fenced until Fence is called

	Shared *Shared // state that all connections of one run share; nil means that this connection shares none
}

var (
	userPattern = lazyregexp.New(`^` + sshrules.UserPattern + `$`)
	hostPattern = lazyregexp.New(`^[A-Za-z0-9_]([A-Za-z0-9._-]*[A-Za-z0-9_])?$`)
)

// userRule describes userPattern.
const userRule = `it may contain letters, digits and _, after the first character also . @ + and -, and one backslash as in CORP\admin`

// escapeUser returns a user name as a shell or sudoers has to read it. Of userPattern, only the backslash is special there.
func escapeUser(name string) string { return strings.ReplaceAll(name, `\`, `\\`) }

// checkNames refuses names that a program could read as an option or as shell
// syntax.
func checkNames(user, address string) error {
	if !userPattern.MatchString(user) {
		return fmt.Errorf("user name %q is not valid: %s", user, userRule)
	}
	if net.ParseIP(address) == nil && !hostPattern.MatchString(address) {
		return fmt.Errorf("host %q is neither a host name nor an IP address", address)
	}
	return nil
}

// withDefaults checks c and fills in the defaults, except those that resolveHop sets.
func (c Config) withDefaults() (Config, error) {
	c.Name = cmp.Or(c.Name, c.Address)
	for _, f := range []struct {
		what, value string
		allowed     []string
	}{
		{"host key policy", c.HostKeyPolicy, []string{"", "strict", "accept-new"}},
		{"become", c.Become, []string{"", "none", "sudo"}},
		{"transport", c.Transport, []string{"", "native", "openssh"}},
	} {
		if !slices.Contains(f.allowed, f.value) {
			return c, fmt.Errorf("%s %q: want %s", f.what, f.value, strings.Join(f.allowed[1:], " or "))
		}
	}
	if c.HostKeyPolicy == "accept-new" && c.AcceptedKeys == "" {
		return c, errors.New("host key policy accept-new requires a file for the accepted keys")
	}
	if c.Port < 0 || c.Port > 65535 {
		return c, fmt.Errorf("port %d is out of range", c.Port)
	}
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 10*time.Second)
	c.Keepalive = cmp.Or(c.Keepalive, 15*time.Second)
	c.Reconnect = cmp.Or(c.Reconnect, time.Minute)
	if c.Shared == nil {
		c.Shared = new(Shared)
	}
	c.SudoAnswers = cmp.Or(c.SudoAnswers, &c.Shared.sudoAnswers)
	return c, nil
}

// addr is the configured host:port. SSHConfig may map it to another one.
func (c *Config) addr() string {
	return net.JoinHostPort(c.Address, strconv.Itoa(cmp.Or(c.Port, 22)))
}

func localUser() (string, error) {
	u, err := user.Current()
	if err != nil {
		return "", err
	}
	return u.Username, nil
}
