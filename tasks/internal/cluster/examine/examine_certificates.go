package examine

import (
	"cmp"
	"context"
	"crypto/tls"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// readCertificates reads what members show at these URLs, as far as they are https.
func readCertificates(ctx context.Context, a *etcdclient.Cluster, wait time.Duration, clientURLs, peerURLs []string) []trust.Certificate {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	clients, peers := pki.SecureURLs(clientURLs), pki.SecureURLs(peerURLs)
	found := lists.MapParallel(slices.Concat(clients, peers), func(u string) *trust.Certificate { return readCertificate(ctx, a, u) })
	var list []trust.Certificate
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
func readCertificate(ctx context.Context, a *etcdclient.Cluster, url string) *trust.Certificate {
	name, _, _ := etcdclient.HostAndAddress(url) // the handshake fails then
	config, err := a.ConfigureTLS(ctx, name)
	if err != nil { // the member shows its certificate to everybody
		config = &tls.Config{ServerName: cmp.Or(a.Look.Cluster.TLS.ServerName, name)}
	}
	answer := pki.Caller{Dial: a.Dial, Config: config}.Shake(ctx, url)[0]
	if answer.Shown == nil {
		return nil
	}
	leaf := answer.Shown[0]
	c := &trust.Certificate{URL: url, Subject: leaf.Subject.String(), Names: pki.ListNames(leaf), Until: leaf.NotAfter, Automatic: pki.IsAutomatic(leaf), Accepts: answer.Accepts}
	c.AsksCaller, c.AdmitsAll = answer.IsAsked, !answer.IsAsked && answer.Err == nil
	if leaf.VerifyHostname(config.ServerName) != nil && !c.Automatic {
		c.WrongName = config.ServerName
	}
	c.CAWithoutKeyUsage = answer.Shown.FindCAWithoutKeyUsage(config.RootCAs)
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
	pair, err := etcdclient.ReadPair(files.CertFile, files.KeyFile)
	if err != nil {
		return time.Time{}, err
	}
	return pair.Leaf.NotAfter, nil
}
