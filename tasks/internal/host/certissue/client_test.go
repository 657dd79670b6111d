package certissue_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
)

// TestIssueClient signs with an intermediate CA that expires before the usual year is over.
func TestIssueClient(t *testing.T) {
	newCA := func(parent signing.Pair, name string, days int) signing.Pair {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
			NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().AddDate(0, 0, days),
		}
		ca, err := parent.Issue(template, signing.KindLike(nil))
		if err != nil {
			t.Fatal(err)
		}
		return ca
	}
	root := newCA(signing.Pair{}, "root", 3650)
	ca, dir := newCA(root, "intermediate", 100), t.TempDir()
	source := engine.Certificates{CAFile: dir + "/ca.pem", CAKeyFile: dir + "/key.pem"}
	if err := errors.Join(os.WriteFile(source.CAFile, pki.Chain{ca.Cert, root.Cert}.Encode(), 0o600), os.WriteFile(source.CAKeyFile, signing.EncodeKey(ca.Key), 0o600)); err != nil {
		t.Fatal(err)
	}
	chain, key, err := certissue.IssueClient(source, "timer")
	if err != nil {
		t.Fatal(err)
	}
	leaf := chain[0]
	options := x509.VerifyOptions{Roots: pki.Chain{root.Cert}.Pool(), Intermediates: chain[1:].Pool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if _, err := leaf.Verify(options); err != nil {
		t.Error(err)
	}
	if !slices.Equal(leaf.ExtKeyUsage, options.KeyUsages) || leaf.IsCA || len(pki.Names(leaf)) > 0 {
		t.Errorf("the certificate is not only for clients: %v, CA %t, names %v", leaf.ExtKeyUsage, leaf.IsCA, pki.Names(leaf))
	}
	if !pki.IsSameKey(key.Public(), leaf.PublicKey) || pki.IsSameKey(key.Public(), ca.Key.Public()) || !leaf.NotAfter.Equal(ca.Cert.NotAfter) {
		t.Errorf("want a key of its own, and the CA's end of validity; got %s", leaf.NotAfter)
	}
}
