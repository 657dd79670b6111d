package etcd

import (
	"context"
	"net"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// findMetrics reads the metrics of a member at a client URL. With listen-client-http-urls, etcd does not serve
// them there; then the settings on its host say where, and what its quota is. host is "" if it is not known.
func (a *access) findMetrics(ctx context.Context, clientURL, host string) (metricsAnswer, error) {
	got, err := a.readMetrics(ctx, a.dial, clientURL)
	if err == nil || host == "" || a.look.At == nil || ctx.Err() != nil {
		return got, err
	}
	r, start, hostErr := a.readStart(ctx, host)
	if hostErr != nil || len(start.Argv) == 0 {
		return got, err
	}
	for _, flag := range []string{"listen-metrics-urls", "listen-client-http-urls"} {
		set, _ := start.Setting(flag)
		for listen := range strings.SplitSeq(set.Value, ",") {
			if u := urlToReach(listen, clientURL); u != "" {
				if there, err := a.readMetrics(ctx, r.Dial, u); err == nil { // from the host, since it may be localhost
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
func (a *access) readStart(ctx context.Context, host string) (r conn.Reader, start etcdunit.Start, err error) {
	if r, err = a.look.At(ctx, host); err != nil {
		return nil, start, err
	}
	u, err := r.Unit(ctx, a.look.Cluster.On(host).Unit)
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
	if name, _, err := hostAndAddress(clientURL); err == nil && net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = net.JoinHostPort(name, u.Port())
	}
	return u.String()
}
