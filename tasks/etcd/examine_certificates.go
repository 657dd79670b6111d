package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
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
	Automatic      bool // etcd has made it itself, and nobody verifies it

	accepts pki.Subjects
}

// readCertificates reads what members show at these URLs, as far as they are https.
func (a *access) readCertificates(ctx context.Context, wait time.Duration, clientURLs, peerURLs []string) []Certificate {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	clients, peers := pki.SecureURLs(clientURLs), pki.SecureURLs(peerURLs)
	found := lists.MapParallel(slices.Concat(clients, peers), func(u string) *Certificate { return a.readCertificate(ctx, u) })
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
	name, _, _ := hostAndAddress(url) // the handshake fails then
	config, err := a.configureTLS(ctx, name)
	if err != nil { // the member shows its certificate to everybody
		config = &tls.Config{ServerName: cmp.Or(a.look.Cluster.TLS.ServerName, name)}
	}
	answer := pki.Caller{Dial: a.dial, Config: config}.Shake(ctx, url)[0]
	if answer.Shown == nil {
		return nil
	}
	leaf := answer.Shown[0]
	c := &Certificate{URL: url, Subject: leaf.Subject.String(), Names: pki.ListNames(leaf), Until: leaf.NotAfter, Automatic: pki.IsAutomatic(leaf), accepts: answer.Accepts}
	if leaf.VerifyHostname(config.ServerName) != nil && !c.Automatic {
		c.WrongName = config.ServerName
	}
	for _, limit := range answer.Shown.FindLimit(config.RootCAs) {
		c.Authority, c.AuthorityUntil = limit.Subject.String(), limit.NotAfter
	}
	return c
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
