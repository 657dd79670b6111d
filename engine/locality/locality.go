// Package locality says which machine a URL or a host of an inventory means, from the text alone. It must not know the
// network, and resolves no name.
package locality

import (
	"cmp"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// IsOwnName reports whether the host of a URL is any machine's name for itself, or means all its addresses.
func IsOwnName(host string) bool { return world.IsOwnName(host) }

// IsBareName reports whether a name may be known only in a network of containers, as that of a Compose service is.
func IsBareName(name string) bool { return !strings.ContainsAny(name, ".:") }

// IsCommonName reports whether members on other machines than h may have the same name in their URLs.
func IsCommonName(h engine.HostSpec, name string) bool {
	return name != h.Address && (IsOwnName(name) || IsBareName(name))
}

// HostOf returns the name or address in a URL; "" if it is not one.
func HostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// IsOwnURL reports whether a URL leads to whichever machine dials it.
func IsOwnURL(text string) bool { return IsOwnName(HostOf(text)) }

// AreOwnURLs reports whether there are URLs, and none of them identifies a machine.
func AreOwnURLs(urls []string) bool {
	return len(urls) > 0 && lists.Count(urls, IsOwnURL) == len(urls)
}

// ListNeighbours returns those of the hosts that are the same machine as h, itself included.
func ListNeighbours(h engine.HostSpec, hosts []engine.HostSpec) []engine.HostSpec {
	return lists.Filter(hosts, func(o engine.HostSpec) bool { return o.Name == h.Name || isSameMachine(h, o) })
}

func isSameMachine(a, b engine.HostSpec) bool {
	x, y := a.Connection, b.Connection
	switch {
	case x.Kind != y.Kind || x.Kind == "sandbox":
		return false
	case x.Kind == "local":
		return true
	}
	const sshPort = 22
	isSameLogin := cmp.Or(x.Port, sshPort) == cmp.Or(y.Port, sshPort) && x.ProxyJump == y.ProxyJump
	return isSameLogin && strings.EqualFold(a.Address, b.Address)
}
