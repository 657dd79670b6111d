package ssh

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// hop is one machine to log in to on the way to the host: a jump host, or as the
// last one the host itself.
type hop struct {
	user, address  string
	port           int
	alias          string   // HostKeyAlias: the name by which known_hosts lists its key; usually empty
	identities     []string // files; empty means the usual ones
	certificates   []string
	identitiesOnly bool
	agentSocket    string // empty means no agent
	knownHosts     []string
	proxyJump      string
	proxyCommand   string // connects to this machine with its stdin and stdout; usually empty
}

func (h hop) addr() string { return net.JoinHostPort(h.address, strconv.Itoa(h.port)) }

// knownNames returns the names by which known_hosts can list the hop's key, the most
// exact one first.
func (h hop) knownNames() []string {
	switch {
	case h.alias != "":
		return []string{h.alias}
	case h.port == 22:
		return []string{h.address}
	}
	return []string{knownhosts.Normalize(h.addr()), h.address}
}

// maxHops ends a loop of jump hosts.
const maxHops = 16

// resolveHops returns the jump hosts in the order of connecting, and then the host.
func (c Config) resolveHops() ([]hop, error) {
	hops, err := c.resolveWay(c.User, c.Address, c.Port, c.ProxyJump, 0)
	if err != nil {
		return nil, err
	}
	for i := range hops {
		if len(c.IdentityFiles) > 0 && (i == len(hops)-1 || len(hops[i].identities) == 0) {
			hops[i].identities = c.IdentityFiles
		}
	}
	return hops, nil
}

// resolveWay returns the way to one machine. jump is that given by the inventory or by
// a later machine; if it is empty, the client configuration decides.
func (c Config) resolveWay(user, address string, port int, jump string, depth int) ([]hop, error) {
	h, err := c.resolveHop(user, address, port)
	if err != nil {
		return nil, err
	}
	if jump == "" {
		jump = h.proxyJump
	} else {
		h.proxyCommand = ""
	}
	if jump == "" || jump == "none" {
		return []hop{h}, nil
	}
	if depth == maxHops {
		return nil, fmt.Errorf("proxy jump: there are more than %d jump hosts, or they form a loop", maxHops)
	}
	before, last := "", jump
	if earlier, final, ok := strings.CutLast(jump, ","); ok {
		before, last = strings.TrimSpace(earlier), final
	}
	user, address, port, err = splitTarget(strings.TrimSpace(last))
	if err != nil {
		return nil, fmt.Errorf("proxy jump: %w", err)
	}
	way, err := c.resolveWay(user, address, port, before, depth+1)
	if err != nil {
		return nil, fmt.Errorf("proxy jump: %w", err)
	}
	return append(way, h), nil
}

// resolveHop applies the client configuration and the defaults to one machine.
func (c Config) resolveHop(user, address string, port int) (hop, error) {
	if err := checkNames(cmp.Or(user, "user"), address); err != nil {
		return hop{}, err
	}
	s, err := c.readSettings(user, address, port)
	if err != nil {
		return hop{}, fmt.Errorf("%s: %w", address, err)
	}
	h := hop{user: user, address: cmp.Or(s.first("hostname"), address), port: port, agentSocket: c.AgentSocket, knownHosts: c.KnownHosts}
	if h.user = cmp.Or(h.user, s.first("user")); h.user == "" {
		if h.user, err = localUser(); err != nil {
			return h, err
		}
	}
	if h.port == 0 {
		text := cmp.Or(s.first("port"), "22")
		if h.port, err = strconv.Atoi(text); err != nil || h.port < 1 || h.port > 65535 {
			return h, fmt.Errorf("%s: host %s: port %q is not a number from 1 to 65535", c.SSHConfig, address, text)
		}
	}
	if s != nil {
		h.applySettings(s, address)
	}
	if len(c.KnownHosts) > 0 {
		return h, nil
	}
	h.knownHosts = []string{expandHome("~/.ssh/known_hosts"), "/etc/ssh/ssh_known_hosts"}
	if user := s.first("userknownhostsfile"); user != "" {
		h.knownHosts = splitFiles(user + " " + s.first("globalknownhostsfile"))
	}
	return h, nil
}

// applySettings takes from the client configuration what the inventory cannot say, and
// the defaults for what it has not said.
func (h *hop) applySettings(s settings, name string) {
	h.alias = s.first("hostkeyalias")
	h.proxyJump = s.first("proxyjump")
	expand := h.tokens(name).Replace
	file := func(value string) string { return expandHome(expandVariables(expand(value))) }
	if command := s.first("proxycommand"); command != "none" {
		forShell := *h
		forShell.user = escapeUser(h.user)
		h.proxyCommand = forShell.tokens(name).Replace(command)
	}
	if files := s["identityfile"]; !isDefaultIdentities(files) {
		h.identities = lists.Map(files, file)
	}
	h.certificates = lists.Map(s["certificatefile"], file)
	h.identitiesOnly = strings.EqualFold(s.first("identitiesonly"), "yes")
	switch agent := s.first("identityagent"); {
	case agent == "" || agent == "SSH_AUTH_SOCK":
	case agent == "none":
		h.agentSocket = ""
	case agent[0] == '$' && !strings.HasPrefix(agent, "${"):
		h.agentSocket = os.Getenv(agent[1:])
	default:
		h.agentSocket = file(agent)
	}
}

// tokens replaces the tokens of ssh_config(5) in a value. One that it does not know
// stays as it is.
func (h *hop) tokens(name string) *strings.Replacer {
	local, _ := os.Hostname() // without it, the tokens become empty
	short, _, _ := strings.Cut(local, ".")
	me, _ := localUser()
	return strings.NewReplacer(
		"%%", "%", "%d", expandHome("~"), "%h", h.address, "%i", strconv.Itoa(os.Getuid()), "%k", cmp.Or(h.alias, name),
		"%L", short, "%l", local, "%n", name, "%p", strconv.Itoa(h.port), "%r", h.user, "%u", me,
	)
}

var variablePattern = lazyregexp.New(`\$\{(\w+)\}`)

// expandVariables replaces ${NAME} by that variable of the environment.
func expandVariables(text string) string {
	return variablePattern.ReplaceAllStringFunc(text, func(v string) string { return os.Getenv(v[2 : len(v)-1]) })
}

// isDefaultIdentities reports whether files is what ssh -G prints if no identity file is
// configured.
func isDefaultIdentities(files []string) bool {
	return slices.Contains(files, "~/.ssh/id_rsa") && slices.Contains(files, "~/.ssh/id_ecdsa") && slices.Contains(files, "~/.ssh/id_ed25519")
}

// splitFiles splits a list of known_hosts files, and leaves out those that hold nothing
// by intention. ssh -G prints the names without quotes, so a name with a space is found
// by its file.
func splitFiles(list string) (files []string) {
	account := accountHome()
	words := strings.Fields(list)
	for len(words) > 0 {
		n := 1
		for i := len(words); i > 1; i-- {
			if _, err := os.Stat(inHome(strings.Join(words[:i], " "), account)); err == nil {
				n = i
				break
			}
		}
		if file := strings.Join(words[:n], " "); file != "none" && file != os.DevNull {
			files = append(files, inHome(file, account))
		}
		words = words[n:]
	}
	return files
}

// inHome replaces a leading "~/" by $HOME. ssh -G prints "~" as account, the home directory of the account, so a path
// below that directory moves too. Only a configured file that exists there stays, because its name may have been absolute.
func inHome(path, account string) string {
	rest, isBelow := strings.CutPrefix(path, account+"/")
	if !isBelow || account == "" {
		return expandHome(path)
	}
	isDefault := slices.Contains(strings.Fields(defaultSettings.first("userknownhostsfile")), "~/"+rest)
	if _, err := os.Stat(path); err == nil && !isDefault {
		return path
	}
	return expandHome("~/" + rest)
}

// splitTarget splits [ssh://][user@]host[:port].
func splitTarget(s string) (user, address string, port int, err error) {
	s = strings.TrimPrefix(s, "ssh://")
	if name, rest, ok := strings.CutLast(s, "@"); ok {
		user, s = name, rest
	}
	host, p, splitErr := net.SplitHostPort(s)
	if splitErr != nil {
		return user, strings.Trim(s, "[]"), 0, nil
	}
	if port, err = strconv.Atoi(p); err != nil || port < 1 || port > 65535 {
		return "", "", 0, fmt.Errorf("port %q is not a number from 1 to 65535", p)
	}
	return user, host, port, nil
}

// expandHome replaces a leading "~" by the home directory.
func expandHome(path string) string {
	rest, tilde := strings.CutPrefix(path, "~")
	if !tilde || rest != "" && rest[0] != '/' {
		return path
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return path // reading it will fail, with this name in the error
	}
	return filepath.Join(home, rest)
}
