package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Certificate is a certificate that a member shows at one of its URLs.
type Certificate struct {
	URL       string
	Peer      bool // it is for other members, not for clients
	Subject   string
	Names     string    // the names and addresses that it is valid for
	WrongName string    // the host of URL, if it is not valid for that; else ""
	Until     time.Time // the end of its validity
	// Authority is who issued it, and AuthorityUntil the first end of validity among the
	// authority and intermediate ones. Both are zero if this machine does not know them.
	Authority      string
	AuthorityUntil time.Time

	// accepts is the subjects of the authorities that the member has read at its start, and whose
	// certificates it accepts at this URL: one after the other, in DER. "" if it names none.
	accepts string
}

// readCertificates reads what members show at these URLs, as far as they are https.
func (a *access) readCertificates(ctx context.Context, wait time.Duration, clientURLs, peerURLs []string) []Certificate {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	clients, peers := httpsURLs(clientURLs), httpsURLs(peerURLs)
	found := make([]*Certificate, len(clients)+len(peers))
	var all sync.WaitGroup
	for i, u := range slices.Concat(clients, peers) {
		all.Go(func() { found[i] = a.readCertificate(ctx, u) })
	}
	all.Wait()
	var list []Certificate
	for i, c := range found {
		if c != nil {
			c.Peer = i >= len(clients)
			list = append(list, *c)
		}
	}
	return list
}

// readCertificate reads the certificate at a URL, whether it is valid or not. Nothing is
// sent on the connection. It returns nil if there was no handshake.
func (a *access) readCertificate(ctx context.Context, url string) *Certificate {
	name, addr, err := hostAndAddress(url)
	if err != nil {
		return nil
	}
	raw, err := a.dial(ctx, addr)
	if err != nil {
		return nil
	}
	defer raw.Close()
	config, err := a.configureTLS(ctx, name)
	if err != nil { // the member shows its certificate to everybody
		config = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: cmp.Or(a.look.Cluster.TLS.ServerName, name)}
	}
	config.InsecureSkipVerify = true // the reader of the facts judges it
	var shown []*x509.Certificate
	config.VerifyConnection = func(s tls.ConnectionState) error {
		shown = s.PeerCertificates
		return nil
	}
	accepts, own := "", config.GetClientCertificate
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		accepts = string(slices.Concat(r.AcceptableCAs...))
		if own == nil {
			return &tls.Certificate{}, nil
		}
		return own(r)
	}
	// A member that refuses this program's certificate has shown its own before.
	_ = tls.Client(raw, config).HandshakeContext(ctx)
	if len(shown) == 0 {
		return nil
	}
	c := describeShown(url, config.ServerName, shown, config.RootCAs)
	c.accepts = accepts
	return c
}

// describeShown returns the facts of a certificate that was shown with intermediate ones.
func describeShown(url, name string, shown []*x509.Certificate, roots *x509.CertPool) *Certificate {
	leaf, intermediates := shown[0], x509.NewCertPool()
	for _, c := range shown[1:] {
		intermediates.AddCert(c)
	}
	c := &Certificate{URL: url, Subject: leaf.Subject.String(), Names: certificateNames(leaf), Until: leaf.NotAfter}
	if leaf.VerifyHostname(name) != nil {
		c.WrongName = name
	}
	chain := chainOf(leaf, x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	for _, issuer := range chain[min(1, len(chain)):] {
		if c.AuthorityUntil.IsZero() || issuer.NotAfter.Before(c.AuthorityUntil) {
			c.Authority, c.AuthorityUntil = issuer.Subject.String(), issuer.NotAfter
		}
	}
	return c
}

// chainOf returns the certificate with its issuers, also if one of them has expired; nil
// if they are not known.
func chainOf(leaf *x509.Certificate, o x509.VerifyOptions) []*x509.Certificate {
	for _, at := range []time.Time{time.Now(), leaf.NotBefore.Add(time.Second), leaf.NotAfter} {
		o.CurrentTime = at
		if chains, err := leaf.Verify(o); err == nil {
			return chains[0]
		}
	}
	return nil
}

// ClientCertificateUntil returns when the certificate of this program expires; zero if it
// has none.
func ClientCertificateUntil(files engine.TLS) (time.Time, error) {
	if files.CertFile == "" {
		return time.Time{}, nil
	}
	pair, err := readPair(files.CertFile, files.KeyFile)
	if err != nil {
		return time.Time{}, err
	}
	return pair.Leaf.NotAfter, nil
}
