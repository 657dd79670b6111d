// Package direct makes a connection of its own to one member, on this machine or in a process on a host. It is for
// snapshots, whose data should not wait behind other requests, nor leave their host. It must not know what is requested.
package direct

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

// Source is the member to take a snapshot of, with the credentials to use. It has secrets,
// so it is sent to the host over stdin, never as an argument.
type Source struct {
	Endpoint string `json:"endpoint"`
	CA       []byte `json:"ca,omitempty"` // PEM, as the next two
	Cert     []byte `json:"cert,omitempty"`
	Key      []byte `json:"key,omitempty"`
	Username string `json:"username,omitempty"`
	Password string `json:"password,omitempty"`

	// ClusterID is the cluster that the member has to belong to; "" for the first that answers at Endpoint.
	ClusterID string `json:"cluster_id,omitempty"`
	// Address is what the host that saves dials; "" for the address in Endpoint.
	Address    string `json:"address,omitempty"`
	ServerName string `json:"server_name,omitempty"`
	// Files are on the host that saves, which reads them instead of getting CA, Cert and Key.
	Files engine.TLSFiles `json:"files,omitzero"`
	// Automatic says that the authority is the member's own certificate, whatever names that has.
	Automatic bool `json:"automatic,omitempty"`

	hosts *clientcert.Hosts // they sign for this machine; nil unless they have the certificate
}

// Of reads the credentials that the inventory names.
func Of(ctx context.Context, l engine.Look, endpoint string) (s Source, err error) {
	s = Source{Endpoint: endpoint, Username: l.Cluster.Auth.Username, ServerName: l.Cluster.TLS.ServerName}
	if s.Password, err = credential.Password(l.Cluster.Auth); err != nil {
		return s, err
	}
	if l.Host == nil {
		s.hosts = clientcert.Of(l)
		s.hosts.Wait(ctx)
	} else if found, err := FindFilesOnHost(ctx, l); err != nil {
		return s, err
	} else {
		s.Files, s.Automatic = found.Files, found.Automatic
	}
	if l.Host != nil {
		if s.Address, err = route.Of(l).AddressFrom(ctx, l.Host.Name(), endpoint); err != nil {
			return s, err
		}
	}
	for _, f := range []struct {
		to        *[]byte
		arg, path string
	}{{&s.CA, "ca_file", l.Cluster.TLS.CAFile}, {&s.Cert, "cert_file", l.Cluster.TLS.CertFile}, {&s.Key, "key_file", l.Cluster.TLS.KeyFile}} {
		if f.path == "" {
			continue
		}
		if *f.to, err = credential.Read(f.arg, f.path); err != nil {
			return s, fmt.Errorf("client certificates: %w", err)
		}
	}
	return s, nil
}

// FindFilesOnHost returns the files with which the task's host logs in to etcd; none unless the inventory says
// that they are on the hosts.
func FindFilesOnHost(ctx context.Context, l engine.Look) (clientcert.Found, error) {
	hosts := clientcert.Of(l)
	if hosts == nil {
		return clientcert.Found{}, nil
	}
	found, err := hosts.On(ctx, l.Host.Name())
	if err != nil {
		return found, fmt.Errorf("%s needs a client certificate of its own to save a snapshot, since keys stay on their hosts: %w. Save on the host of a member, or on this machine", l.Host.Name(), err)
	}
	return found, nil
}

// ReadFiles reads Files, on the host that has them.
func (s *Source) ReadFiles(root onhost.Root) (err error) {
	for to, file := range map[*[]byte]string{&s.CA: s.Files.CAFile, &s.Cert: s.Files.CertFile, &s.Key: s.Files.KeyFile} {
		if file == "" {
			continue
		}
		if *to, err = input.Read(input.Key, root.Path(file)); err != nil {
			return fmt.Errorf("client certificates: %v", err) // as an *fs.PathError, it would be taken for one of the snapshot
		}
	}
	return nil
}

// tlsConfig returns the client's TLS configuration for the member at a name or an address; nil for plain HTTP.
func (s Source) tlsConfig(ctx context.Context, member string) (*tls.Config, error) {
	if !strings.HasPrefix(s.Endpoint, "https:") {
		return nil, nil
	}
	if s.hosts != nil {
		return s.hosts.Config(ctx, member)
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: s.ServerName}
	if len(s.CA) > 0 {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(s.CA) {
			return nil, errors.New("the inventory's ca_file has no certificate")
		}
	}
	if own, _ := pem.Decode(s.CA); s.Automatic && own != nil {
		c.InsecureSkipVerify, c.VerifyConnection = true, func(shown tls.ConnectionState) error {
			if !bytes.Equal(shown.PeerCertificates[0].Raw, own.Bytes) {
				return errors.New("its certificate is not " + s.Files.CAFile + "; with auto-tls, save on the member's own host or on this machine")
			}
			return nil
		}
	}
	if len(s.Cert) > 0 {
		pair, err := tls.X509KeyPair(s.Cert, s.Key)
		if err != nil {
			return nil, fmt.Errorf("client certificates: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// LoginTimeout limits the login and the first answer of the member.
const LoginTimeout = 10 * time.Second

// flowWindow is how many bytes of a snapshot may be in flight: enough to use a connection of
// 100 MB/s with a round trip of 80 ms fully.
const flowWindow = 8 << 20

// keepalive is after how long without data a member is asked whether it still answers, and how
// long it has for that. A machine that has lost its power closes no connection.
const keepalive = 15 * time.Second

// Connect logs in to the member.
func (s Source) Connect(ctx context.Context, dial func(ctx context.Context, addr string) (net.Conn, error)) (*clientv3.Client, error) {
	u, err := url.Parse(s.Endpoint)
	if err != nil {
		return nil, err
	}
	config, err := s.tlsConfig(ctx, u.Hostname())
	if err != nil {
		return nil, err
	}
	if err := testConnection(ctx, u, config, dial); err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints: []string{s.Endpoint}, Context: ctx, DialTimeout: LoginTimeout, TLS: config,
		Username: s.Username, Password: s.Password, Logger: zap.NewNop(), MaxUnaryRetries: 1,
		DialKeepAliveTime: keepalive, DialKeepAliveTimeout: keepalive,
		DialOptions: append(binding.To(s.ClusterID).DialOptions(s.Endpoint, dial),
			grpc.WithInitialWindowSize(flowWindow), grpc.WithInitialConnWindowSize(flowWindow),
			grpc.WithReadBufferSize(1<<20),
		),
	})
}

// ReadStatus asks over the client's own connection, which the answer verifies for the snapshot. clientv3's Status would
// open another connection.
func (s Source) ReadStatus(ctx context.Context, c *clientv3.Client) (*clientv3.StatusResponse, error) {
	remote := clientv3.RetryMaintenanceClient(c, c.ActiveConnection())
	return clientv3.NewMaintenanceFromMaintenanceClient(remote, c).Status(ctx, s.Endpoint)
}

// testConnection returns the reason why a connection fails. gRPC would retry until it times
// out, and not report the reason.
func testConnection(ctx context.Context, u *url.URL, config *tls.Config, dial func(ctx context.Context, addr string) (net.Conn, error)) error {
	ctx, cancel := context.WithTimeout(ctx, LoginTimeout)
	defer cancel()
	conn, err := dial(ctx, u.Host)
	if err != nil {
		return err
	}
	defer conn.Close()
	if config == nil {
		return nil
	}
	named := config.Clone()
	named.ServerName = cmp.Or(named.ServerName, u.Hostname())
	return tls.Client(conn, named).HandshakeContext(ctx)
}

// DialFromHost also tries loopback for one of the host's own addresses, since the member may listen only there.
func (s Source) DialFromHost(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	if s.Address != "" {
		return d.DialContext(ctx, "tcp", s.Address)
	}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if host, port, serr := net.SplitHostPort(addr); err != nil && serr == nil && isOwnAddress(host) {
		if conn, lerr := d.DialContext(ctx, "tcp", net.JoinHostPort("127.0.0.1", port)); lerr == nil {
			return conn, nil
		}
	}
	return conn, err
}

// isOwnAddress reports whether an address belongs to this machine.
func isOwnAddress(host string) bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && slices.ContainsFunc(addrs, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.String() == host
	})
}

// ExplainRefusal adds the remedy to an error of authentication.
func ExplainRefusal(err error) error {
	switch e := rpctypes.Error(err); {
	case IsLoginRefused(e):
		return fmt.Errorf("%w: authentication is enabled, and taking a snapshot requires a user with the role root. Set username, and password_env or password_file, of the cluster in the inventory", e)
	case errors.Is(e, rpctypes.ErrAuthFailed):
		return fmt.Errorf("%w: the inventory's user or password is wrong", e)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the member does not answer: %w", err)
	}
	return err
}

// IsLoginRefused reports whether a member requires a login, or one with more permissions.
func IsLoginRefused(err error) bool {
	return errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied)
}

// ExplainNoLeader adds the remedy to err if its cause is that the member has no leader: a
// login requires a quorum. It reads the leader without a login, which etcd allows.
func (s Source) ExplainNoLeader(ctx context.Context, dial func(ctx context.Context, addr string) (net.Conn, error), err error) error {
	ctx, cancel := context.WithTimeout(ctx, LoginTimeout)
	defer cancel()
	s.Username, s.Password = "", ""
	c, oerr := s.Connect(ctx, dial)
	if oerr != nil {
		return err
	}
	defer c.Close()
	if st, serr := s.ReadStatus(ctx, c); serr != nil || st.Leader != 0 {
		return err
	}
	return fmt.Errorf("cannot take a snapshot: authentication is enabled, but authenticating requires a quorum, which the cluster has lost (%w). "+
		"To continue with the data of a member, run recover-quorum-v3. To restore an earlier snapshot, run restore-v3 with --var snapshot=/PATH", err)
}
