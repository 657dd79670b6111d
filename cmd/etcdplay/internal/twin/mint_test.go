package twin

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"testing"
	"time"
)

// issue makes a real certificate, signed by an authority or by itself.
func issue(t *testing.T, c *x509.Certificate, by *x509.Certificate, signer *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if by == nil {
		by, signer = c, key
	}
	c.SerialNumber = big.NewInt(1)
	if c.NotAfter.IsZero() {
		c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by, &key.PublicKey, signer)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

func authority(t *testing.T, name string) (*x509.Certificate, *ecdsa.PrivateKey) {
	return issue(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, nil)
}

// TestStandIns holds that a stand-in is right where the real certificate is, and wrong where that is
// wrong: its authority, its dates, its names and its usages.
func TestStandIns(t *testing.T) {
	c, hosts := site()
	ca, key := authority(t, "site")
	other, otherKey := authority(t, "site") // of the same name
	m := newMint(c.translate(hosts), []*x509.Certificate{ca})
	standIn, err := m.standInFor(ca, use{})
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(standIn.Cert)

	both := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	dns := []string{"etcd-1.example.com"}
	for name, x := range map[string]struct {
		real  x509.Certificate
		by    *x509.Certificate
		key   *ecdsa.PrivateKey
		right bool
	}{
		"right":           {x509.Certificate{DNSNames: dns, ExtKeyUsage: both}, ca, key, true},
		"wildcard":        {x509.Certificate{DNSNames: []string{"*.example.com"}, ExtKeyUsage: both}, ca, key, true},
		"of another name": {x509.Certificate{IPAddresses: []net.IP{net.IPv4(10, 9, 9, 9)}, ExtKeyUsage: both}, ca, key, false},
		"expired":         {x509.Certificate{DNSNames: dns, ExtKeyUsage: both, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)}, ca, key, false},
		"not for clients": {x509.Certificate{DNSNames: dns, ExtKeyUsage: both[:1]}, ca, key, false},
		"of a stranger":   {x509.Certificate{DNSNames: dns, ExtKeyUsage: both}, other, otherKey, false},
	} {
		real, realKey := issue(t, &x.real, x.by, x.key)
		made, err := m.standInFor(real, use{peers: true})
		if err != nil {
			t.Fatal(name, err)
		}
		if realKey.PublicKey.Equal(made.Key.Public()) {
			t.Errorf("%s: the key of the real host was used", name)
		}
		_, err = made.Cert.Verify(x509.VerifyOptions{Roots: roots, DNSName: "127.9.9.1", KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		if (err == nil) != x.right {
			t.Errorf("%s: got %v, want right: %v", name, err, x.right)
		}
		if fromPeer := made.Cert.VerifyHostname("127.0.0.1") == nil; fromPeer != (name != "of another name") {
			t.Errorf("%s: peers accept its source address: %v", name, fromPeer)
		}
	}
}
