// Package certissue signs certificates with a CA whose key is on this machine. It must not know hosts, or where a
// certificate is stored. Begin reading at IssueClient.
package certissue

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// IssueClient makes a key on this machine, and a certificate for it that is valid only for clients. source needs a
// CAKeyFile. The chain has the certificate, and the intermediate CAs that a member needs to verify it.
func IssueClient(source engine.Certificates, commonName string) (pki.Chain, crypto.Signer, error) {
	authorities, err := pki.ReadChain("ca_file", source.CAFile)
	if err != nil {
		return nil, nil, err
	}
	issuer, caKey, err := FindIssuer(authorities, source.CAFile, source.CAKeyFile)
	if err != nil {
		return nil, nil, err
	}
	key, err := signing.KindLike(nil).Generate()
	if err != nil {
		return nil, nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: commonName}, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	life := cmp.Or(plans.DurationOr(&source.ValidFor, 0), Year)
	leaf, err := Issue(template, life, key.Public(), issuer, caKey)
	if err != nil {
		return nil, nil, err
	}
	return leaf.Completed(authorities), key, nil
}

// LeastLife is how long a new certificate has to be valid.
const LeastLife = time.Hour

// Year is the lifetime of a first certificate.
const Year = 365 * 24 * time.Hour

// FindIssuer returns the CA that has the key, followed by those above it.
func FindIssuer(authorities pki.Chain, caFile, keyFile string) (issuer pki.Chain, key crypto.Signer, err error) {
	if key, err = pki.ReadKey("ca_key_file", keyFile); err != nil {
		return nil, nil, err
	}
	own := lists.Filter(authorities, func(c *x509.Certificate) bool { return pki.IsSameKey(key.Public(), c.PublicKey) })
	if own == nil {
		return nil, nil, fmt.Errorf("%s (ca_key_file) is not the key of a certificate in %s (ca_file)", keyFile, caFile)
	}
	ca := pki.Chain(own).LongestLasting()[0]
	if err := CheckAuthority(ca, caFile); err != nil {
		return nil, nil, err
	}
	return pki.Chain{ca}.Completed(authorities), key, nil
}

// CheckAuthority returns an error unless the certificate is that of an authority that can sign now.
func CheckAuthority(ca *x509.Certificate, file string) error {
	if ca.Version >= 3 && !ca.IsCA || ca.KeyUsage != 0 && ca.KeyUsage&x509.KeyUsageCertSign == 0 {
		return fmt.Errorf("%q in %s is not a CA: it may not sign certificates", ca.Subject, file)
	}
	if problems := (pki.Demand{Life: LeastLife}).Judge(pki.Chain{ca}); problems != nil {
		return fmt.Errorf("the CA %q in %s %s", ca.Subject, file, problems[0].Text)
	}
	return nil
}

// Issue signs a certificate. It is valid from an hour ago, for clocks that are behind, and not longer than its issuers.
func Issue(t *x509.Certificate, life time.Duration, public crypto.PublicKey, issuer pki.Chain, key crypto.Signer) (pki.Chain, error) {
	t.NotBefore = time.Now().Add(-time.Hour)
	t.NotAfter = slices.MinFunc([]time.Time{time.Now().Add(life), issuer.Until()}, time.Time.Compare)
	leaf, err := signing.Pair{Cert: issuer[0], Key: key}.Sign(t, public)
	return pki.Chain{leaf}, err
}
