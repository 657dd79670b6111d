package etcdclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
)

// handshake is the TLS of an etcd client. It keeps the reason of a failure, because
// gRPC only has a text of it and goes on trying.
type handshake struct {
	credentials.TransportCredentials
	client *pooledClient
	access *Cluster
}

// ClientHandshake verifies the server's certificate for the name or address in the
// endpoint's URL, or for the inventory's server_name, regardless of how the endpoint
// was dialled.
func (h *handshake) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, info, err := h.shake(ctx, authority, raw)
	if err != nil {
		err = h.explainError(err)
		h.client.recordRefusal(err)
		return nil, nil, err
	}
	return &unconfirmedConn{Conn: c, handshake: h}, info, nil
}

func (h *handshake) shake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	config, err := h.access.ConfigureTLS(ctx, (&url.URL{Host: authority}).Hostname())
	if err != nil {
		return nil, nil, err
	}
	return credentials.NewTLS(config).ClientHandshake(ctx, cmp.Or(h.access.Look.Cluster.TLS.ServerName, authority), raw)
}

func (h *handshake) Clone() credentials.TransportCredentials { return new(*h) }

// unconfirmedConn is a connection that notices a late refusal. With TLS 1.3 a server
// can refuse the client's certificate after the handshake, which the client learns when
// it reads the first bytes. gRPC sends no request before it has read those.
type unconfirmedConn struct {
	net.Conn
	handshake *handshake
	answered  atomic.Bool
}

func (a *unconfirmedConn) Read(p []byte) (int, error) {
	n, err := a.Conn.Read(p)
	if n > 0 {
		a.answered.Store(true)
	}
	return n, a.explainError(err)
}

// Write reads, if it fails, why the server has closed the connection.
func (a *unconfirmedConn) Write(p []byte) (int, error) {
	n, err := a.Conn.Write(p)
	if err == nil || a.answered.Load() {
		return n, err
	}
	// The deadline is for a server that is only slow.
	if a.SetReadDeadline(time.Now().Add(time.Second)) == nil {
		if _, readErr := a.Conn.Read(make([]byte, 1)); readErr != nil {
			if explained := a.explainError(readErr); explained != readErr {
				return n, explained
			}
		}
	}
	return n, err
}

// ExplainError explains the error of a connection on which the server has not answered.
func (a *unconfirmedConn) explainError(err error) error {
	if err == nil || a.answered.Load() {
		return err
	}
	explained := a.handshake.explainError(err)
	if refusal, ok := errors.AsType[*credentialError](explained); ok {
		a.handshake.client.recordRefusal(refusal)
	}
	return explained
}

// credentialError is a refused certificate, of either side, or a refused user. It
// proves that the request had no effect.
type credentialError struct {
	text   string
	err    error // etcd's own, if it is one
	denied bool  // the user was accepted, but lacks the permission
}

func (e *credentialError) Error() string { return e.text }

func (e *credentialError) Unwrap() []error {
	if e.denied {
		return []error{conn.ErrNotPermitted, e.err}
	}
	return []error{conn.ErrRefused, e.err}
}

func (h *handshake) explainError(err error) error { return ExplainTLS(err, h.access.Look.Cluster.TLS) }

// ExplainTLS adds the cause and the remedy to an error of TLS between this program and
// a member. files are those of the inventory. Other errors are returned unchanged.
func ExplainTLS(err error, files engine.TLS) error {
	ca := "the system CA certificates of this machine"
	if files.CAFile != "" {
		ca = files.CAFile + " (ca_file)"
	}
	own := "none is set; add cert_file and key_file" // the remedy if the member refuses this program's certificate
	if files.CertFile != "" {
		own = "check that the member's trusted-ca-file has the issuer of " + files.CertFile + " (cert_file), its extended key usage clientAuth, its validity, and the clocks"
	}
	if files.OnHosts {
		ca = cmp.Or(files.Host.CAFile, "the CA certificates") + " on the hosts"
		own = "check that the member's trusted-ca-file has the issuer of " + cmp.Or(files.Host.CertFile, "the client certificate") + " on the hosts, its validity, and the clocks"
	}
	if failed, ok := errors.AsType[*clientcert.Error](err); ok {
		return &credentialError{text: failed.Error()}
	}
	// crypto/tls keeps only the text of a signer's error.
	if _, failed, ok := strings.Cut(fmt.Sprint(err), "tls: failed to sign handshake: "); ok && files.OnHosts {
		return &credentialError{text: failed}
	}
	var (
		unknown  x509.UnknownAuthorityError
		hostname x509.HostnameError
		invalid  x509.CertificateInvalidError
		alert    *net.OpError
	)
	text := ""
	switch {
	case errors.As(err, &hostname):
		text = fmt.Sprintf("its certificate is valid for %s, not for %s", pki.ListNames(hostname.Certificate), hostname.Host)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		why := append(pki.Demand{}.Explain("its certificate", pki.Chain{invalid.Cert}), "its certificate is not valid yet")[0]
		text = why + ", and the clock of this machine shows " + pki.FormatTime(time.Now()) + "; renew it, or correct the wrong clock"
	case errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage:
		text = "its certificate cannot be used by a server: it lacks the extended key usage serverAuth"
	case errors.As(err, &unknown):
		text = "the issuer of its certificate is not trusted by " + ca
		if unknown.Cert != nil {
			text = fmt.Sprintf("issuer %q of its certificate is not trusted by %s", unknown.Cert.Issuer.String(), ca)
		}
	case errors.As(err, &invalid):
		text = "its certificate: " + strings.TrimPrefix(err.Error(), "tls: failed to verify certificate: ")
	case errors.As(err, new(tls.RecordHeaderError)):
		text = "it does not use TLS; its URL may have to begin with http instead of https"
	case errors.As(err, &alert) && alert.Op == "remote error" && strings.HasSuffix(alert.Err.Error(), "internal error"):
		text = "it cannot use its own certificate: check that its files can be read, and that the key belongs to the certificate"
	case errors.As(err, &alert) && alert.Op == "remote error":
		text = "it refuses etcdplay's certificate (" + strings.TrimPrefix(alert.Err.Error(), "tls: ") + "): " + own
	default:
		return err
	}
	return &credentialError{text: text}
}

// HostAndAddress is the host and the address with port of a URL.
func HostAndAddress(raw string) (name, addr string, err error) {
	u, err := url.Parse(raw)
	if err != nil {
		return "", "", err
	}
	return u.Hostname(), net.JoinHostPort(u.Hostname(), u.Port()), nil
}
