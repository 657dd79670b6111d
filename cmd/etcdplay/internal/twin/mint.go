package twin

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// mint makes certificates that are like real ones, with keys of their own. An authority that was
// not seen has a stand-in all the same, which nobody trusts.
type mint struct {
	names       *translation
	authorities pki.Chain               // real ones that were seen
	made        map[string]signing.Pair // by the real certificate, and by what it is used for; of an unseen authority, by subject and key
}

func newMint(names *translation, seen pki.Chain) *mint {
	authorities := slices.DeleteFunc(seen.Without(nil), func(c *x509.Certificate) bool { return !c.IsCA })
	return &mint{names, authorities, map[string]signing.Pair{}}
}

// standInFor returns the certificate that takes the place of a real one. u is what a member uses it
// for; the zero value is for an authority, and for the client of this program.
func (m *mint) standInFor(real *x509.Certificate, u use) (signing.Pair, error) {
	id := string(real.Raw) + fmt.Sprint(u)
	if real.IsCA {
		id = string(real.Raw)
	}
	if made := m.made[id]; made.Cert != nil {
		return made, nil
	}
	made, err := m.issue(real, m.names.addresses(real, u))
	m.made[id] = made // without a certificate after an error
	return made, err
}

// issue makes a certificate like a real one, with these addresses.
func (m *mint) issue(real *x509.Certificate, addresses []net.IP) (issuer signing.Pair, err error) {
	template := &x509.Certificate{
		RawSubject: real.RawSubject, NotBefore: real.NotBefore, NotAfter: real.NotAfter,
		KeyUsage: real.KeyUsage, ExtKeyUsage: real.ExtKeyUsage, UnknownExtKeyUsage: real.UnknownExtKeyUsage,
		IsCA: real.IsCA, BasicConstraintsValid: real.BasicConstraintsValid, MaxPathLen: real.MaxPathLen, MaxPathLenZero: real.MaxPathLenZero,
		DNSNames: real.DNSNames, URIs: real.URIs, EmailAddresses: real.EmailAddresses, IPAddresses: addresses,
	}
	if !signing.HasSigned(real, real) {
		if issuer, err = m.issuerOf(real); err != nil {
			return issuer, err
		}
	}
	return issuer.Issue(template, signing.KeyKind{Algorithm: real.PublicKeyAlgorithm, Bits: 256}) // ciphers may need the algorithm; small keys are fast
}

// issuerOf returns the stand-in of the authority that issued a real certificate.
func (m *mint) issuerOf(real *x509.Certificate) (signing.Pair, error) {
	for _, a := range m.authorities {
		if signing.HasSigned(a, real) {
			return m.standInFor(a, use{})
		}
	}
	id := string(real.RawIssuer) + string(real.AuthorityKeyId)
	if made := m.made[id]; made.Cert != nil {
		return made, nil
	}
	template := &x509.Certificate{
		RawSubject: real.RawIssuer, NotBefore: real.NotBefore, NotAfter: time.Now().Add(10 * 365 * 24 * time.Hour),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}
	made, err := signing.Pair{}.Issue(template, signing.KindLike(nil))
	m.made[id] = made // without a certificate after an error
	return made, err
}

// writeChain writes a file with the text first, and then the stand-ins of real certificates.
func (m *mint) writeChain(r root, file string, first []byte, real pki.Chain) error {
	for _, c := range real {
		s, err := m.standInFor(c, use{})
		if err != nil {
			return err
		}
		first = append(first, signing.Encode(s.Cert)...)
	}
	return r.write(file, first, 0o644)
}

// writePair writes a certificate with the stand-ins of the authorities above it, and its key.
func (m *mint) writePair(r root, certFile, keyFile string, p signing.Pair, above pki.Chain) error {
	return errors.Join(m.writeChain(r, certFile, signing.Encode(p.Cert), above), r.write(keyFile, signing.EncodeKey(p.Key), 0o600))
}

// addresses returns the IP addresses of the stand-in of a certificate: those of the hosts of the
// sandbox whose real names and addresses it covers, and the others that it has.
func (t *translation) addresses(real *x509.Certificate, u use) (all []net.IP) {
	if real.IsCA {
		return real.IPAddresses
	}
	for _, ip := range real.IPAddresses {
		if !t.isKnown(ip.String()) {
			all = append(all, ip)
		}
	}
	covers := false
	for _, h := range t.hosts {
		names := slices.Clone(h.clientNames)
		if u.peers {
			names = slices.Clone(h.peerNames)
			if u.clients {
				names = append(names, h.clientNames...)
			}
		}
		if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return real.VerifyHostname(name) != nil }) {
			continue
		}
		covers = true
		all = append(all, net.ParseIP(h.address))
	}
	// Connections from a host of a sandbox have the source address 127.0.0.1, which peers compare
	// with the certificate.
	if loopback := net.IPv4(127, 0, 0, 1); covers && !slices.ContainsFunc(all, loopback.Equal) {
		all = append(all, loopback)
	}
	return all
}
