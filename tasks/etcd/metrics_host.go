package etcd

import (
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// findMetrics reads the metrics of a member at a client URL. With listen-client-http-urls, etcd does not serve
// them there; then the settings on its host say where, and what its quota is. host is "" if it is not known.
func findMetrics(ctx context.Context, a *access.Cluster, clientURL, host string) (metricsAnswer, error) {
	got, err := readMetrics(ctx, a, a.Dial, clientURL)
	if err == nil || host == "" || a.Look.At == nil || ctx.Err() != nil {
		return got, err
	}
	r, start, hostErr := readStart(ctx, a, host)
	if hostErr != nil || len(start.Argv) == 0 {
		return got, err
	}
	for _, flag := range []string{"listen-metrics-urls", "listen-client-http-urls"} {
		set, _ := start.Setting(flag)
		for listen := range strings.SplitSeq(set.Value, ",") {
			if u := urlToReach(listen, clientURL); u != "" {
				if there, err := readMetrics(ctx, a, r.Dial, u); err == nil { // from the host, since it may be localhost
					return there, nil
				}
			}
		}
	}
	if _, unclear := start.Setting("quota-backend-bytes"); unclear == "" {
		got.configuredQuota = max(start.Quota(), 0)
	}
	return got, err
}

// readStart reads what the unit on a host starts.
func readStart(ctx context.Context, a *access.Cluster, host string) (r conn.Reader, start etcdunit.Start, err error) {
	if r, err = a.Look.At(ctx, host); err != nil {
		return nil, start, err
	}
	u, err := r.Unit(ctx, a.Look.Cluster.On(host).Unit)
	if err != nil {
		return nil, start, err
	}
	start, err = etcdunit.Read(ctx, r, u)
	return r, start, err
}

// urlToReach returns a URL at which etcd listens. Where that means all addresses, it gets the one of the client
// URL, for which the certificate is valid. It is "" for what is not HTTP over TCP.
func urlToReach(listen, clientURL string) string {
	u, err := url.Parse(strings.TrimSpace(listen))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return ""
	}
	if name, _, err := access.HostAndAddress(clientURL); err == nil && net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = net.JoinHostPort(name, u.Port())
	}
	return u.String()
}
