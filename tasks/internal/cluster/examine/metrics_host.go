package examine

import (
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// findMetrics reads the metrics of a member at a client URL. With listen-client-http-urls, etcd does not serve
// them there; then the settings on its host say where, and what its quota is. host is "" if it is not known.
func findMetrics(ctx context.Context, a *etcdclient.Cluster, clientURL, host string) (metricsAnswer, error) {
	got, err := readMetrics(ctx, a, a.Dial, clientURL)
	if err == nil || ctx.Err() != nil {
		return got, err
	}
	r, h, hostErr := inspect.ReadStart(ctx, a.Look, host)
	if hostErr != nil || len(h.Next.Argv) == 0 {
		return got, err
	}
	for _, flag := range []string{"listen-metrics-urls", "listen-client-http-urls"} {
		for listen := range strings.SplitSeq(h.Next.Value(flag), ",") {
			if u := urlToReach(listen, clientURL); u != "" {
				if there, err := readMetrics(ctx, a, r.Dial, u); err == nil { // from the host, since it may be localhost
					return there, nil
				}
			}
		}
	}
	if _, unclear := h.Next.Setting("quota-backend-bytes"); unclear == "" {
		got.configuredQuota = max(h.Next.Quota(), 0)
	}
	return got, err
}

// urlToReach returns a URL at which etcd listens. Where that means all addresses, it gets the one of the client
// URL, for which the certificate is valid. It is "" for what is not HTTP over TCP.
func urlToReach(listen, clientURL string) string {
	u, err := url.Parse(strings.TrimSpace(listen))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return ""
	}
	if name, _, err := etcdclient.HostAndAddress(clientURL); err == nil && net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = net.JoinHostPort(name, u.Port())
	}
	return u.String()
}
