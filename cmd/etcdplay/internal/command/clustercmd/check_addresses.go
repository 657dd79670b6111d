package clustercmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/discovery"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// memberAddress is where a member serves clients, as an operator wrote it.
type memberAddress struct {
	scheme     string // http or https; "" if it was not written
	host, port string
	hostOnly   bool // the port was not written
}

func (m memberAddress) hostPort() string { return net.JoinHostPort(m.host, m.port) }

func (m memberAddress) url() string { return m.scheme + "://" + m.hostPort() }

// parseAddresses reads addresses as people paste them: URLs, host:port or hosts, separated by
// commas or spaces, in quotes, with a path, or with the name of a member before them.
func parseAddresses(written []string) ([]memberAddress, error) {
	var all []memberAddress
	for _, w := range written {
		if strings.Contains(w, "@") { // before any part of it is quoted in an error
			return nil, exit.Usagef("Use --etcd-user with --etcd-password-env or --etcd-password-file. The address of a host begins with ssh://.", "An address with a user or a password is not accepted.")
		}
		for _, word := range strings.FieldsFunc(w, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;\"'", r) }) {
			m, err := parseAddress(word)
			if err != nil {
				return nil, err
			}
			all = lists.AppendNew(all, m)
		}
	}
	return all, nil
}

const addressHint = "An address looks like http://10.0.0.1:2379, 10.0.0.1:2379 or 10.0.0.1."

func parseAddress(word string) (memberAddress, error) {
	text := word
	if _, after, named := strings.Cut(text, "="); named && strings.Contains(after, "://") {
		text = after // as in ETCD_ENDPOINTS=URL, and in the setting initial-cluster
	}
	if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return memberAddress{host: ip.String(), port: discovery.ClientPort, hostOnly: true}, nil
	}
	if !strings.Contains(text, "://") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return memberAddress{}, exit.Usagef(addressHint, "%q is not the address of a member.", word)
	case u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https":
		return memberAddress{}, exit.Usagef(addressHint, "%q does not begin with http:// or https://.", word)
	}
	if !discovery.IsHostName(u.Hostname()) {
		return memberAddress{}, exit.Usagef(addressHint, "%q is not the address of a member.", word)
	}
	m := memberAddress{scheme: u.Scheme, host: u.Hostname(), port: u.Port()}
	if m.port == "" {
		m.port, m.hostOnly = discovery.ClientPort, true
	}
	if n, err := strconv.Atoi(m.port); err != nil || n < 1 || n > 65535 {
		return memberAddress{}, exit.Usagef(addressHint, "%q has an invalid port.", word)
	}
	return m, nil
}

// explainNoAddress returns a *exit.UsageError if an argument is something else that etcdplay
// knows by name.
func explainNoAddress(args []string) error {
	for _, arg := range args {
		if info, err := os.Stat(arg); err == nil && !info.IsDir() {
			return exit.Usagef("For an inventory: "+advice.Command("check", "--inventory", arg)+"\nFor a playbook: "+advice.Command("validate", arg), "%s is a file. etcdplay check takes the addresses of members.", arg)
		}
		if slices.Contains(site.ShippedPlaybooks(), arg+".hcl") {
			return exit.Usagef("See what it would do: "+advice.Command("plan", arg), "%s is a playbook. etcdplay check takes the addresses of members.", arg)
		}
	}
	return nil
}

// schemeTimeout limits how long a member is asked whether it uses TLS.
const schemeTimeout = time.Second

// findSchemes asks the members whose scheme was not written whether they use TLS.
func findSchemes(ctx context.Context, members []memberAddress) {
	var all sync.WaitGroup
	for i := range members {
		if members[i].scheme == "" {
			all.Go(func() { members[i].scheme = cmp.Or(findScheme(ctx, members[i].hostPort()), "http") })
		}
	}
	all.Wait()
}

// findScheme returns whether what listens there speaks http or https; "" if it is neither.
// No data is sent, and the certificate is checked later, by the client that sends some.
func findScheme(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, schemeTimeout)
	defer cancel()
	plain := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/version", nil)
	if err != nil {
		return ""
	}
	if answer, err := plain.Do(request); err == nil {
		answer.Body.Close()
		if answer.StatusCode != http.StatusBadRequest { // Go's servers answer so if they want TLS
			return "http"
		}
	}
	conn, err := hosts.DialDirectly(ctx, addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	if tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) != nil {
		return ""
	}
	return "https"
}
