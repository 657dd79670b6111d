package systemd

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// judgeMetricsPorts returns an error if something listens at one of the listen-metrics-urls of the waiting etcd p. etcd
// opens these ports only after its database, so the probe's start does not try them.
func (t *probe) judgeMetricsPorts(ctx context.Context, p proc.Process, now etcdunit.Start) error {
	urls := now.Value("listen-metrics-urls")
	if urls == "" {
		return nil
	}
	listeners, err := p.ListListeners(ctx, t.Host)
	if err != nil {
		return err
	}
	for text := range strings.SplitSeq(urls, ",") {
		wanted, isAddress := parseListenURL(text)
		if own := t.Cluster.PeerURLs[t.Host.Name()]; t.inSandbox && wanted.Addr().IsUnspecified() && len(own) > 0 {
			peer, _ := parseListenURL(own[0]) // the only address of that host
			wanted = netip.AddrPortFrom(peer.Addr(), wanted.Port())
		}
		for _, taken := range listeners {
			if isAddress && collide(wanted, taken) {
				return fmt.Errorf("etcd cannot listen at %s of listen-metrics-urls, because the address %s is already in use. Choose another port, or stop what listens there", text, taken)
			}
		}
	}
	return nil
}

// parseListenURL returns false for a Unix socket. etcd accepts no other name than localhost.
func parseListenURL(text string) (netip.AddrPort, bool) {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil || !strings.HasPrefix(u.Scheme, "http") {
		return netip.AddrPort{}, false
	}
	address, err := netip.ParseAddr(strings.Replace(u.Hostname(), "localhost", "127.0.0.1", 1))
	port, portErr := strconv.ParseUint(u.Port(), 10, 16)
	return netip.AddrPortFrom(address.Unmap(), uint16(port)), err == nil && portErr == nil
}

// collide reports whether a Go program cannot listen at wanted. For 0.0.0.0 it takes the port with IPv6 too. A listener
// on [::] may leave IPv4 free, but by default it does not.
func collide(wanted, taken netip.AddrPort) bool {
	isTakenEverywhere := taken.Addr().IsUnspecified() && (taken.Addr().Is6() || wanted.Addr().Is4())
	return wanted.Port() == taken.Port() && (wanted.Addr() == taken.Addr() || wanted.Addr().IsUnspecified() || isTakenEverywhere)
}
