package pki

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/sshrules"
)

// Caller makes handshakes with members. It accepts any certificate, so that it can be judged, and sends nothing secret.
type Caller struct {
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	Config *tls.Config // may be nil
	// Own is a certificate to try. The caller then waits for the answer to a request, since a server of TLS 1.3
	// refuses a client only after the handshake.
	Own *tls.Certificate
}

// Answer is what a member has revealed in a handshake.
type Answer struct {
	Shown    Chain // nil if it was not reached
	Accepts  Subjects
	IsAsked  bool // the member has asked for a certificate
	IsShaken bool // this side has finished the handshake with its Own certificate
	IsLate   bool
	Err      error
}

// handshakeTimeout bounds one connection, in which a host may have to sign.
const handshakeTimeout = 5 * time.Second

// Shake makes a handshake at each URL, side by side.
func (c Caller) Shake(ctx context.Context, urls ...string) []Answer {
	return lists.MapParallel(urls, func(u string) (a Answer) {
		sshrules.RepeatAfterRelayStart(ctx, func() error {
			a = c.shake(ctx, u)
			return a.Err
		})
		return a
	})
}

func (c Caller) shake(ctx context.Context, address string) (a Answer) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	u, err := url.Parse(address)
	if err != nil {
		return Answer{Err: err}
	}
	raw, err := c.Dial(ctx, u.Host)
	if err != nil {
		return Answer{Err: err}
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	given := cmp.Or(c.Config, &tls.Config{})
	secured := tls.Client(raw, &tls.Config{
		ServerName: cmp.Or(given.ServerName, u.Hostname()), MinVersion: tls.VersionTLS12, InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error { a.Shown = s.PeerCertificates; return nil },
		GetClientCertificate: func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			a.IsAsked = true
			if a.Accepts = Subjects(slices.Concat(r.AcceptableCAs...)); given.GetClientCertificate != nil {
				return given.GetClientCertificate(r)
			}
			return cmp.Or(c.Own, &tls.Certificate{}), nil
		},
	})
	if a.Err = secured.HandshakeContext(ctx); a.Err == nil && c.Own != nil {
		a.IsShaken = true
		_, _ = io.WriteString(secured, "GET /version HTTP/1.0\r\n\r\n") // the read has the reason
		_, a.Err = secured.Read(make([]byte, 1))
	}
	a.IsLate = ctx.Err() != nil
	return a
}

// Subjects names the authorities that a member has loaded at its start, one after the other in DER; "" if it names none.
type Subjects string

// Exclude reports whether there are some, and none of them has issued the certificate.
func (s Subjects) Exclude(c Chain) bool {
	return s != "" && !slices.ContainsFunc(c, func(link *x509.Certificate) bool {
		return strings.Contains(string(s), string(link.RawIssuer)) || strings.Contains(string(s), string(link.RawSubject))
	})
}

// FindLoaded returns the authorities of a file that are named; all if none is. Of two with the same subject, the first
// is the older one. differs says that the member runs with others than the file has.
func (s Subjects) FindLoaded(file Chain) (loaded Chain, differs bool) {
	rest := string(s)
	for _, ca := range file.Without(nil) {
		if before, after, found := strings.Cut(rest, string(ca.RawSubject)); found {
			loaded, rest = append(loaded, ca), before+after
		}
	}
	if loaded == nil {
		return file, s != ""
	}
	return loaded, rest != "" || file.Without(loaded) != nil
}

// SecureURLs returns the URLs with https.
func SecureURLs(urls []string) []string {
	return lists.Filter(lists.Map(urls, strings.TrimSpace), func(u string) bool { return strings.HasPrefix(u, "https://") })
}

// IsAutomatic reports whether etcd has made the certificate itself, for auto-tls or peer-auto-tls.
func IsAutomatic(c *x509.Certificate) bool { return isRoot(c) && c.Subject.String() == "O=etcd" }

// FindSharedNames returns the names and addresses that the certificates at two or more URLs all have, such as that of a
// load balancer. The hosts of these URLs and the loopback do not count.
func (c Caller) FindSharedNames(ctx context.Context, urls []string) []string {
	answers := slices.DeleteFunc(c.Shake(ctx, SecureURLs(urls)...), func(a Answer) bool { return a.Shown == nil })
	if len(answers) < 2 {
		return nil
	}
	own := append(Uncovered(&x509.Certificate{}, urls), "localhost", "127.0.0.1", "::1")
	return slices.DeleteFunc(Names(answers[0].Shown[0]), func(name string) bool {
		return slices.Contains(own, name) || slices.ContainsFunc(answers, func(a Answer) bool { return a.Shown[0].VerifyHostname(name) != nil })
	})
}
