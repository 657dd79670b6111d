package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/signing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func authorityFor(d time.Duration) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: "site"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, NotAfter: time.Now().Add(d),
	}
}

// TestAuthoritySignedAgain has both certificates of one authority in a file, as the operator has after a rotation.
func TestAuthoritySignedAgain(t *testing.T) {
	old := must(signing.Pair{}.Issue(authorityFor(time.Hour), signing.KindLike(nil)))
	again := must(old.Sign(authorityFor(9000*time.Hour), old.Key.Public()))
	leaf := must(old.Issue(&x509.Certificate{NotAfter: again.NotAfter}, signing.KindLike(nil)))
	for _, file := range []Chain{{old.Cert, again}, {again, old.Cert}} {
		if got := (Chain{leaf.Cert}).FindLimit(file.Pool()); !got.Equal(Chain{again}) {
			t.Errorf("got the limit %v, want %v", got.Until(), again.NotAfter)
		}
		if loaded, differs := Subjects(again.RawSubject).FindLoaded(file); !loaded.Equal(file[:1]) || !differs {
			t.Errorf("a member that names one: got %d as loaded, differs: %t", len(loaded), differs)
		}
	}
}

// TestReadIsLikeParse holds that a file is judged alike on its host and before it is sent there.
func TestReadIsLikeParse(t *testing.T) {
	ca := must(signing.Pair{}.Issue(authorityFor(time.Hour), signing.KindLike(nil)))
	cert, key := string(Chain{ca.Cert}.Encode()), string(signing.EncodeKey(ca.Key))
	list := must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1)}, ca.Cert, ca.Key))
	for _, c := range []struct {
		content    Content
		text, want string
	}{
		{Certificates, key + cert, ""},
		{Certificates, "\uFEFF" + cert, "byte order mark"},
		{Certificates, "", "is empty"},
		{Authorities, strings.ReplaceAll("comment\n"+cert+cert, "\n", "\r\n"), ""},
		{Authorities, key + cert, `also contains "PRIVATE KEY"`},
		{Key, key, ""},
		{Key, strings.ReplaceAll(key, "PRIVATE", "ENCRYPTED PRIVATE"), "passphrase"},
		{PublicKey, cert, ""},
		{PublicKey, key, "no PEM public key"},
		{Revocations, string(list), ""},
		{Revocations, string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list})), "is in PEM"},
		{Revocations, key, "is not a version 2 certificate revocation list"},
		{Secret, "", "is empty"},
	} {
		read := File{Path: filepath.Join(t.TempDir(), "a file"), Content: c.content}
		parsed := read
		parsed.Parse([]byte(c.text))
		must(0, os.WriteFile(read.Path, []byte(c.text), 0o600))
		must(Read(t.Context(), must(local.Dial("a")), "", "", &read))
		for _, got := range []string{read.Problem, parsed.Problem} {
			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("%s: got %q, want %q", c.content, got, c.want)
			}
		}
	}
}

// TestAllowedNameOfADialedPeer: etcd applies peer-cert-allowed-cn also to the member that it connects to.
func TestAllowedNameOfADialedPeer(t *testing.T) {
	ca := must(signing.Pair{}.Issue(authorityFor(time.Hour), signing.KindLike(nil)))
	leaf := must(ca.Issue(&x509.Certificate{Subject: pkix.Name{CommonName: "m1"}, NotAfter: ca.Cert.NotAfter}, signing.KindLike(nil)))
	for allowed, problems := range map[string]int{"m1": 0, "etcd-peer": 1} {
		d := Demand{Roles: []string{Peer}, Verifiers: []Verifier{{Role: Peer, Authorities: Chain{ca.Cert}, CommonNames: []string{allowed}}}}
		if got := d.Judge(Chain{leaf.Cert}); len(got) != problems {
			t.Errorf("%s is allowed: got %v, want %d problems", allowed, got, problems)
		}
	}
}
