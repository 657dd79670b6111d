package twin

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// translation has the addresses of real hosts, and those that the hosts of the sandbox have
// instead.
type translation struct {
	hosts []hostNames
}

// hostNames is how a real host is called, and its address in the sandbox.
type hostNames struct {
	name                   string
	address                string // in the sandbox
	clientPort, peerPort   string // in the sandbox
	clientNames, peerNames []string
	ports                  map[string]string // of the real host, to those in the sandbox
	all                    []string          // names and addresses of the real host
}

// translate returns the translation of the real hosts to those of a sandbox.
func (c *Cluster) translate(hosts []sandbox.Host) *translation {
	t := &translation{}
	for _, h := range c.Hosts {
		i := slices.IndexFunc(hosts, func(s sandbox.Host) bool { return s.Name == h.Spec.Name })
		if i < 0 {
			continue
		}
		n := hostNames{
			name: h.Spec.Name, address: hosts[i].Address,
			clientPort: strconv.Itoa(hosts[i].ClientPort), peerPort: strconv.Itoa(hosts[i].PeerPort), ports: map[string]string{},
		}
		n.add(h.Spec.Member.ClientURLs, n.clientPort, &n.clientNames)
		n.add(h.Spec.Member.PeerURLs, n.peerPort, &n.peerNames)
		n.add(h.Spec.Member.ListenClientURLs, n.clientPort, nil)
		n.add(h.Spec.Member.ListenPeerURLs, n.peerPort, nil)
		n.all = lists.AppendNew(n.all, h.Spec.Address)
		t.hosts = append(t.hosts, n)
	}
	return t
}

// add notes the names and ports in URLs of a host.
func (n *hostNames) add(urls []string, port string, names *[]string) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			continue
		}
		host := u.Hostname()
		if u.Port() != "" && n.ports[u.Port()] == "" {
			n.ports[u.Port()] = port
		}
		if isEverywhere(host) {
			continue
		}
		n.all = lists.AppendNew(n.all, host)
		if names != nil && !slices.Contains(*names, host) {
			*names = append(*names, host)
		}
	}
}

// isEverywhere reports whether a name or address means another host on each host.
func isEverywhere(host string) bool {
	const ownNameOnDebian = "127.0.1.1"
	return world.IsLocalhost(host) || host == ownNameOnDebian || net.ParseIP(host).IsUnspecified()
}

// isKnown reports whether an address is that of a host.
func (t *translation) isKnown(address string) bool {
	return slices.ContainsFunc(t.hosts, func(h hostNames) bool { return slices.Contains(h.all, address) })
}

// inURL matches the host and the port of a URL, and inText an address with or without a port
// anywhere else.
var (
	inURL  = lazyregexp.New(`(?i)(https?://)(\[[0-9a-f:.%]+\]|[\w.-]+)(:\d+)?`)
	inText = lazyregexp.New(`(^|[^\w.:/-])(\d{1,3}\.\d{1,3}\.\d{1,3}\.\d{1,3}|\[[0-9A-Fa-f:]+\])(:\d+)?\b`)
)

// text returns the text of a file of the named host with the addresses of the sandbox.
func (t *translation) text(host, text string) string {
	for _, place := range []*lazyregexp.Regexp{inURL, inText} {
		text = place.ReplaceAllStringFunc(text, func(found string) string {
			m := place.FindStringSubmatch(found)
			return m[1] + t.address(host, m[2], m[3])
		})
	}
	return text
}

// address returns the address in the sandbox for one that a file of the named host has. port
// begins with a colon, or is "".
func (t *translation) address(host, address, port string) string {
	plain := strings.Trim(address, "[]")
	i := slices.IndexFunc(t.hosts, func(h hostNames) bool {
		if isEverywhere(plain) {
			return h.name == host
		}
		return slices.ContainsFunc(h.all, func(a string) bool { return strings.EqualFold(a, plain) || isSameIP(a, plain) })
	})
	if i < 0 || t.isOwn(plain) {
		return address + port
	}
	h := t.hosts[i]
	if port == "" {
		return h.address
	}
	return h.address + ":" + cmp.Or(h.ports[port[1:]], port[1:])
}

// isOwn reports whether an address is one of the sandbox already.
func (t *translation) isOwn(address string) bool {
	return slices.ContainsFunc(t.hosts, func(h hostNames) bool { return h.address == address })
}

func isSameIP(a, b string) bool {
	ip := net.ParseIP(a)
	return ip != nil && ip.Equal(net.ParseIP(b))
}

// list translates URLs of a host. etcd refuses to listen twice on the same address.
func (t *translation) list(host string, urls []string) (all []string) {
	for _, u := range urls {
		all = lists.AppendNew(all, t.text(host, u))
	}
	return all
}
