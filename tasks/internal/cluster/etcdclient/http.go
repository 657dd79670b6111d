package etcdclient

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

// GetHTTP gets a URL of a member, with the inventory's route and certificates. If the member asks for credentials, as
// the v2 API does, it gets those of the inventory. The caller closes the body.
func GetHTTP(ctx context.Context, l engine.Look, address string) (*http.Response, error) {
	target, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	a, err := New(l, Reach{Endpoints: []string{target.Scheme + "://" + target.Host}})
	if err != nil {
		return nil, err
	}
	answer, err := a.Get(ctx, address)
	if err != nil || answer.StatusCode != http.StatusUnauthorized || l.Cluster.Auth.Username == "" {
		return answer, err
	}
	_ = answer.Body.Close() // it was only read
	password, err := credential.Password(l.Cluster.Auth)
	if err != nil {
		return nil, err
	}
	target.User = url.UserPassword(l.Cluster.Auth.Username, password)
	return a.Get(ctx, target.String())
}

// Dialer connects to an address, in the form host:port.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Get reads a page that a member serves over HTTP. The caller closes its body. It needs no
// login, but the certificate that the member may require.
func (a *Cluster) Get(ctx context.Context, url string) (*http.Response, error) {
	return a.GetThrough(ctx, a.Dial, url)
}

// GetThrough is get with another way to connect. It does not use an http.Transport, which writes to the
// standard logger if the server speaks first, as a port for gRPC only does.
func (a *Cluster) GetThrough(ctx context.Context, dial Dialer, url string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Close = true
	if password, ok := request.URL.User.Password(); ok {
		request.SetBasicAuth(request.URL.User.Username(), password)
	}
	request.Header.Set("Accept-Encoding", "gzip")
	secure, port := request.URL.Scheme == "https", "80"
	if secure {
		port = "443"
	}
	raw, err := dial(ctx, net.JoinHostPort(request.URL.Hostname(), cmp.Or(request.URL.Port(), port)))
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // that ends a read
	end := closeFunc(func() error { stop(); return raw.Close() })
	c := raw
	if secure {
		config, err := a.ConfigureTLS(ctx, request.URL.Hostname())
		if err != nil {
			_ = end() // the first error counts
			return nil, ExplainTLS(err, a.Look.Cluster.TLS)
		}
		c = tls.Client(raw, config)
	}
	_ = request.Write(c) // if that fails, the read says why
	response, err := http.ReadResponse(bufio.NewReader(c), request)
	var body io.Reader
	if err == nil {
		if body = response.Body; response.Header.Get("Content-Encoding") == "gzip" {
			body, err = gzip.NewReader(body)
		}
	}
	if err != nil {
		_ = end() // the first error counts
		return nil, ExplainTLS(fmt.Errorf("%s: %w", url, cmp.Or(ctx.Err(), err)), a.Look.Cluster.TLS)
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{body, end}
	return response, nil
}

type closeFunc func() error

func (f closeFunc) Close() error { return f() }

// ReadClusterVersion reads the version that the members have agreed on, such as "3.6.0". From
// etcd 3.6 on, the data of the members shows it, unless it is about to change. Else it is read
// from the leader, or from another member that serves, since the API has no request for it. A
// member with listen-client-http-urls does not answer that at its client URLs; then the version
// is the one of the data, which follows, and before etcd 3.6 the lowest release of the members.
func (a *Cluster) ReadClusterVersion(ctx context.Context, c world.Cluster) string {
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	storage, settled := "", c.WhyNotSettled() == ""
	for _, m := range leaderFirst(c) {
		if m.Health != world.Healthy {
			continue
		}
		if storage = cmp.Or(storage, m.StorageVersion); storage != "" && settled {
			return storage
		}
		for _, u := range URLsOf(m) {
			if v, err := a.versions.read(ctx, *a, u); err == nil {
				return v
			}
		}
	}
	return cmp.Or(storage, c.LowestRelease())
}

// leaderFirst is the members, beginning with the leader.
func leaderFirst(c world.Cluster) []world.Member {
	leader := lists.Filter(c.Members, func(m world.Member) bool { return m.ID == c.Leader })
	return append(leader, lists.Filter(c.Members, func(m world.Member) bool { return m.ID != c.Leader })...)
}

func (a *Cluster) askForClusterVersion(ctx context.Context, url string) (string, error) {
	response, err := a.Get(ctx, strings.TrimSuffix(url, "/")+"/version")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var v struct {
		Cluster string `json:"etcdcluster"` // "not_decided" until a new cluster has one
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, 1<<10)).Decode(&v); err != nil {
		return "", fmt.Errorf("%s: %w", response.Request.URL, err)
	}
	if response.StatusCode != http.StatusOK || !strings.Contains(v.Cluster, ".") {
		return "", fmt.Errorf("%s answers %s, without the version of the cluster", response.Request.URL, response.Status)
	}
	return v.Cluster, nil
}

// DialWithHosts returns what an http.Transport needs as DialTLSContext if the client's certificate is on the
// hosts; else nil.
func DialWithHosts(l engine.Look, dial func(context.Context, string) (net.Conn, error)) func(ctx context.Context, network, addr string) (net.Conn, error) {
	a := &Cluster{Hosts: clientcert.Of(l)}
	if a.Hosts == nil {
		return nil
	}
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		member, _, _ := net.SplitHostPort(addr) // a Transport gives a port
		config, err := a.ConfigureTLS(ctx, member)
		if err != nil {
			return nil, err
		}
		raw, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		c := tls.Client(raw, config)
		if err := c.HandshakeContext(ctx); err != nil {
			raw.Close()
			return nil, err
		}
		return c, nil
	}
}
