package locality

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// AdviseReachable returns the sentence that says how the inventory gives a host these peer URLs, and other URLs at which
// the other hosts can reach it. Loopback is replaced by the host's address. It is "" if the inventory has all that.
func AdviseReachable(h engine.HostSpec, peerURLs []string) string {
	m := h.Member
	peerURLs = advertiseAt(h.Address, peerURLs)
	listenClientURLs := listenAt(h.Address, m.ListenClientURLs)
	opensClientPort := !slices.Equal(listenClientURLs, m.ListenClientURLs)
	var lines []string
	for _, setting := range []struct {
		name      string
		now, next []string
	}{
		{"peer_urls", m.PeerURLs, peerURLs},
		{"listen_peer_urls", m.ListenPeerURLs, listenAt(h.Address, m.ListenPeerURLs)},
		{"client_urls", m.ClientURLs, advertiseAt(h.Address, m.ClientURLs)},
		{"listen_client_urls", m.ListenClientURLs, listenClientURLs},
	} {
		if !slices.Equal(setting.now, setting.next) {
			lines = append(lines, setting.name+` = ["`+strings.Join(setting.next, `", "`)+`"]`)
		}
	}
	if len(lines) == 0 {
		return ""
	}
	text := fmt.Sprintf("In the inventory, set these lines in the member block of %s: %s.", h.Name, strings.Join(lines, "; "))
	if strings.Contains(text, unknownAddress) {
		text += fmt.Sprintf(" Replace %s with the address that %s has on that host.", unknownAddress, h.Address)
	}
	if opensClientPort {
		text += " Other machines can then connect to its client port."
	}
	return text
}

func advertiseAt(address string, urls []string) []string {
	if !world.AreDefaultURLs(urls) {
		return urls
	}
	return []string{replaceHost(urls[0], address)}
}

const unknownAddress = "IP_ADDRESS"

// listenAt keeps the loopback URLs, which programs on the host may use. etcd cannot listen at a name.
func listenAt(address string, urls []string) []string {
	isWildcard := func(u string) bool { return net.ParseIP(HostOf(u)).IsUnspecified() }
	if !world.AreDefaultURLs(urls) || slices.ContainsFunc(urls, isWildcard) {
		return urls
	}
	if _, err := netip.ParseAddr(address); err != nil {
		address = unknownAddress
	}
	return lists.AppendNew([]string{replaceHost(urls[0], address)}, urls...)
}

func replaceHost(text, host string) string {
	u, err := url.Parse(text)
	if err != nil {
		return text
	}
	u.Host = net.JoinHostPort(host, u.Port())
	return u.String()
}
