package configure

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// hasName reports whether etcd would refuse to listen on a URL, because its host is a DNS name.
func hasName(listenURL string) bool {
	host := locality.HostOf(listenURL)
	return strings.HasPrefix(listenURL, "http") && host != "" && !locality.IsOwnName(host) && net.ParseIP(host) == nil
}

// checkListenable refuses to write a name into a setting such as listen-metrics-urls.
func checkListenable(flag, value string) error {
	urls := nextstart.SplitList(value)
	if i := slices.IndexFunc(urls, hasName); i >= 0 && strings.HasPrefix(flag, "listen-") {
		return fmt.Errorf("%s would have %s, but etcd listens only on IP addresses. "+
			"Write the host's IP address into listen_peer_urls and listen_client_urls, in its member block in the inventory", flag, urls[i])
	}
	return nil
}

// withListenAddress returns the value of a model's setting such as listen-metrics-urls, with the address on which the
// member listens in the place of its DNS name.
func (a args) withListenAddress(flag, value string) string {
	address := cmp.Or(firstHost(a.Member.ListenClientURLs), firstHost(a.Member.ListenPeerURLs))
	urls := nextstart.SplitList(value)
	if !strings.HasPrefix(flag, "listen-") || address == "" || !slices.ContainsFunc(urls, hasName) {
		return value
	}
	for i, text := range urls {
		if u, err := url.Parse(text); err == nil && hasName(text) {
			urls[i] = u.Scheme + "://" + net.JoinHostPort(address, u.Port())
		}
	}
	return strings.Join(urls, ",")
}

// narrowLike takes all addresses out of the host's own settings, unless the model or the inventory has them too.
// Otherwise they would stay, since they cover the wanted ones.
func (a args) narrowLike(ctx context.Context, m model, c *etcdunit.Configuration) error {
	for _, s := range []struct {
		flag string
		want []string
	}{{"listen-peer-urls", a.Member.ListenPeerURLs}, {"listen-client-urls", a.Member.ListenClientURLs}} {
		own, _ := c.Value(s.flag)
		theirs, _ := m.conf.Value(s.flag)
		othersAreNarrow := theirs != "" && !hasWildcard(nextstart.SplitList(theirs))
		isWantedNarrow := len(s.want) > 0 && !hasWildcard(s.want)
		if !hasWildcard(nextstart.SplitList(own)) || !othersAreNarrow || !isWantedNarrow {
			continue
		}
		want := strings.Join(s.want, ",")
		if err := checkListenable(s.flag, want); err != nil {
			return err
		}
		if err := c.Set(ctx, s.flag, want); err != nil {
			return err
		}
	}
	return nil
}

func hasWildcard(urls []string) bool {
	return slices.ContainsFunc(urls, func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && strings.HasPrefix(u.Scheme, "http") && isWildcard(u)
	})
}
