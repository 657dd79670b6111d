package clientcert

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// With auto-tls, a member signs a certificate for itself, and keeps it with its data. No authority vouches for it,
// and its names are the addresses that the member listens on, such as 0.0.0.0. So a member is trusted if it shows
// the very certificate that a host of the inventory has.

// readAutomatic reads that certificate. A member without data has none.
func readAutomatic(ctx context.Context, r conn.Reader, dataDir string) (Found, error) {
	file := &pki.File{Path: path.Join("/", dataDir, "fixtures/client/cert.pem"), Content: pki.Certificates}
	_, err := pki.Read(ctx, r, "", "", file)
	f := Found{Automatic: true, Authorities: file.Certificates()}
	f.Files.CAFile = file.Path
	return f, cmp.Or(err, pki.CheckDenied(r.Name(), file))
}

// trustAutomatic returns the settings for a handshake with such a member. own is its host, or "".
func (h *Hosts) trustAutomatic(ctx context.Context, own string) *tls.Config {
	verify := func(s tls.ConnectionState) error {
		c, shown := h.look.Cluster, s.PeerCertificates[0]
		if own != "" && h.hasCertificate(ctx, own, shown) {
			return nil
		}
		hosts := lists.Union(c.Members, slices.Collect(maps.Keys(c.PeerURLs)))
		if lists.AnyParallel(hosts, func(host string) bool { return h.hasCertificate(ctx, host, shown) }) {
			return nil
		}
		return &Error{"its certificate is self-signed (auto-tls), and no host that can be read has that certificate in its data directory"}
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: verify}
}

// hasCertificate reads a host again if it had another one: a member with new data has a new certificate.
func (h *Hosts) hasCertificate(ctx context.Context, host string, shown *x509.Certificate) bool {
	has := func() bool {
		found, err := h.On(ctx, host)
		return err == nil && slices.ContainsFunc(found.Authorities, shown.Equal)
	}
	if has() {
		return true
	}
	h.mu.Lock()
	h.readings[host].spoilt = true
	h.mu.Unlock()
	return has()
}
