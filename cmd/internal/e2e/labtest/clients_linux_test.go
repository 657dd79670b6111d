package labtest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/cmd/internal/e2e/drill"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest/load"
)

// useMembers starts clients of the members of the first hosts, on the operator's machine.
func (l *lab) useMembers(members int) *load.Clients {
	l.t.Helper()
	var all []clientv3.Config
	for host := 1; host <= members; host++ {
		c := clientv3.Config{
			Endpoints: []string{l.client(host)}, Logger: zap.NewNop(), TLS: l.clientTLS(),
			DialOptions: l.dialMember(host),
		}
		if l.locked {
			c.Username, c.Password = "root", labPassword
		}
		all = append(all, c)
	}
	clients, err := load.Start(all...)
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _, _ = clients.Stop() }) // the test has stopped them, or has failed
	return clients
}

// dialMember has a client connect to the member on a host from the operator's machine.
func (l *lab) dialMember(host int) []grpc.DialOption {
	return []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		return l.dial(ctx, "tcp", address(host)+":2379")
	})}
}

// clientTLS is nil where clients need no certificate.
func (l *lab) clientTLS() *tls.Config {
	l.t.Helper()
	if l.pki == "" {
		return nil
	}
	files := transport.TLSInfo{
		TrustedCAFile: l.pki + "/ca.pem", CertFile: l.pki + "/client.pem", KeyFile: l.pki + "/client-key.pem", Logger: zap.NewNop(),
	}
	config, err := files.ClientConfig()
	if err != nil {
		l.t.Fatal(err)
	}
	return config
}

// dial connects to an address from the operator's machine.
func (l *lab) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = l.inHubNetwork(func() (err error) {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// inHubNetwork calls open in the network of the operator's machine.
func (l *lab) inHubNetwork(open func() error) error { return drill.InLab(l.dir, open) }

// versions is what a member says of its program, and of the whole cluster.
type versions struct {
	Server  string `json:"etcdserver"`
	Cluster string `json:"etcdcluster"`
}

func (l *lab) versions(host int) (v versions) {
	l.t.Helper()
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DialContext: l.dial, TLSClientConfig: l.clientTLS(), DisableKeepAlives: true}}
	answer, err := client.Get(l.scheme() + "://" + address(host) + ":2379/version")
	if err != nil {
		l.t.Fatal(err)
	}
	defer answer.Body.Close()
	if err := json.NewDecoder(answer.Body).Decode(&v); err != nil {
		l.t.Fatal(err)
	}
	return v
}
