package trust

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// issuedPeer returns a new authority of this name, and a certificate that it has issued.
func issuedPeer(t *testing.T, name string) (authority, leaf *x509.Certificate) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	create := func(subject string, parent *x509.Certificate) *x509.Certificate {
		c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: subject}, NotAfter: time.Now().Add(time.Hour)}
		if parent == nil {
			parent, c.IsCA, c.BasicConstraintsValid = c, true, true
		}
		der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, key)
		if err == nil {
			c, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	authority = create(name, nil)
	return authority, create("peer", authority)
}

func TestCompareCertificatesBlamesTheWrongFile(t *testing.T) {
	authorities, leaves := map[rune]*x509.Certificate{}, map[rune]*x509.Certificate{}
	for letter, name := range map[rune]string{'o': "old", 'n': "new", 's': "old"} { // s has the name of o, and another key
		authorities[letter], leaves[letter] = issuedPeer(t, name)
	}
	// A host is the issuer of its certificate, the authorities in its file, and those that it runs with.
	for _, c := range []struct{ name, hosts, want string }{
		{"in order", "o/o/o o/o/o o/o/o", "- - -"},
		{"a rotation in the right order", "n/on/on o/on/on o/on/on", "- - -"},
		{"the new authority is only in the files", "o/on/o o/on/o o/on/o", "- - -"},
		{"a stranger's certificate", "o/o/o n/o/o o/o/o", "- peer.pem -"},
		{"another authority of the same name", "o/o/o s/o/o o/o/o", "- peer.pem -"},
		{"all are strangers", "n/o/o n/o/o n/o/o", "peer.pem peer.pem peer.pem"},
		{"wrong authorities", "o/o/o o/n/o o/n/o", "- ca.pem ca.pem"},
		{"all files of another cluster", "o/o/o o/o/o n/n/n", "- - ca.pem+peer.pem"},
		{"new certificates before the restarts", "n/on/o n/on/o o/on/o", "peer.pem peer.pem -"},
		{"one member was not restarted", "n/on/on n/on/on n/on/o", "- - restart"},
		{"a single member has no peers", "n/o/o", "-"},
	} {
		var hosts []HostCertificates
		for i, h := range strings.Fields(c.hosts) {
			parts := strings.Split(h, "/")
			peers := startfile.Side{Cert: &pki.File{Path: "peer.pem", Chain: pki.Chain{leaves[rune(h[0])]}}, Authorities: &pki.File{Path: "ca.pem"}}
			files := &CertificateFiles{set: &startfile.Set{Peers: peers}}
			for _, letter := range parts[1] {
				peers.Authorities.Chain = append(peers.Authorities.Chain, authorities[letter])
			}
			shown := Certificate{Peer: true}
			for _, letter := range parts[2] {
				shown.Accepts += pki.Subjects(authorities[letter].RawSubject)
			}
			hosts = append(hosts, HostCertificates{Host: engine.HostSpec{Name: string(rune('a' + i))}, Files: files, Shown: []Certificate{shown}})
		}
		var got []string
		for _, found := range CompareCertificates(hosts, engine.TLS{}, time.Now()) {
			text := strings.Join(slices.Concat(found.Other, found.Expired, found.Names), " ")
			blamed := slices.DeleteFunc([]string{"ca.pem", "peer.pem"}, func(file string) bool { return !strings.Contains(text, file) })
			if len(found.Refuses) > 0 {
				blamed = append(blamed, "restart")
			}
			if len(blamed) == 0 {
				blamed = []string{"-"}
			}
			got = append(got, strings.Join(blamed, "+"))
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: got %s, want %s", c.name, text, c.want)
		}
	}
}
