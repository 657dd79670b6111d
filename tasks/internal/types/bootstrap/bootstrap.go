// Package bootstrap holds the task types that prepare a new cluster: whether a host is
// ready for its first member, what already answers at the addresses of the members, and
// how the members find each other (a discovery service, DNS). It knows what etcd requires
// of each. It does not know whether a cluster may be created; the playbook decides that
// from the results. Begin reading at Types, then host.go.
package bootstrap

import (
	"cmp"
	"net"
	"net/url"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{attemptType(), discoveryType(), hostType(), packageType(), peerPortsType(), peersType(), srvType(), strayType()}
}

// connectTimeout is for one attempt to connect, and for one short request.
const connectTimeout = 3 * time.Second

// dialAddr is the address at which the host itself connects to a URL that it listens at.
// For a URL that means all addresses, such as 0.0.0.0, it is the loopback address.
func dialAddr(u string) (string, error) {
	parsed, err := url.Parse(u)
	if err != nil {
		return "", err
	}
	name, port := parsed.Hostname(), parsed.Port()
	if port == "" {
		port = cmp.Or(map[string]string{"https": "443"}[parsed.Scheme], "80")
	}
	if ip := net.ParseIP(name); ip != nil && ip.IsUnspecified() {
		name = "127.0.0.1"
		if ip.To4() == nil {
			name = "::1"
		}
	}
	return net.JoinHostPort(name, port), nil
}

// isLoopback reports whether the URL leads to the machine itself.
func isLoopback(u string) bool {
	parsed, err := url.Parse(u)
	return err == nil && world.IsLoopback(parsed.Hostname())
}
