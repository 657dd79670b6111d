package clustercmd

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine/input"
)

// sshAddress is the host of a member, as in ssh://admin@node1:22. What is zero comes from the SSH
// configuration.
type sshAddress struct {
	user, host string
	port       int
}

// target is the address as ProxyJump takes it.
func (a sshAddress) target() string {
	text := a.host
	if a.port != 0 {
		text = net.JoinHostPort(a.host, strconv.Itoa(a.port))
	} else if strings.Contains(text, ":") {
		text = "[" + text + "]"
	}
	if a.user != "" {
		text = a.user + "@" + text
	}
	return text
}

func (a sshAddress) String() string { return "ssh://" + a.target() }

const sshHint = "It looks like ssh://admin@node1 or ssh://admin@10.0.0.1:2222."

// parseSSHAddress returns nil if none of the arguments begins with ssh://.
func parseSSHAddress(args []string) (*sshAddress, error) {
	if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(strings.ToLower(arg), "ssh://") }) {
		return nil, nil
	}
	if len(args) > 1 {
		return nil, exit.Usagef("The other members are found from there.", "An SSH address must be the only address.")
	}
	u, err := url.Parse(args[0])
	if err != nil { // it is not quoted, since it may have a password
		return nil, exit.Usagef(sshHint, "The SSH address is not valid.")
	}
	if _, has := u.User.Password(); has {
		return nil, exit.Usagef("Log in with a key: from the agent, from the SSH configuration, or with --identity.", "An SSH address with a password is not accepted.")
	}
	a := &sshAddress{user: u.User.Username(), host: u.Hostname()}
	if !isHostName(a.host) || strings.HasPrefix(a.host, "-") || strings.Trim(u.Path, "/") != "" || u.RawQuery+u.Fragment != "" {
		return nil, exit.Usagef(sshHint, "%q is not the SSH address of a host.", args[0])
	}
	if u.Port() != "" {
		if a.port, err = strconv.Atoi(u.Port()); err != nil || a.port < 1 || a.port > 65535 {
			return nil, exit.Usagef(sshHint, "%q has a port that does not exist.", args[0])
		}
	}
	return a, nil
}

// loginFlags say how to log in to hosts without an inventory.
type loginFlags struct {
	identities      []string
	sudoPasswordEnv string
}

func (l *loginFlags) addFlags(f *pflag.FlagSet) {
	f.StringArrayVar(&l.identities, "identity", nil, "`FILE` with a private key for the SSH login; may be repeated")
	f.StringVar(&l.sudoPasswordEnv, "sudo-password-env", "", "environment `VARIABLE` with the password for sudo on the hosts")
}

// checkIdentities refuses a file that is too large for a key. The login reports all else.
func checkIdentities(files []string) error {
	for _, file := range files {
		if _, err := site.ReadInput(input.Key, file); errors.Is(err, input.ErrTooLarge) {
			return err
		}
	}
	return nil
}

// words returns the flags as they are typed.
func (l loginFlags) words() (words []string) {
	for _, file := range l.identities {
		words = append(words, "--identity", file)
	}
	if l.sudoPasswordEnv != "" {
		words = append(words, "--sudo-password-env", l.sudoPasswordEnv)
	}
	return words
}
