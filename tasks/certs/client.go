package certs

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"

	"github.com/etcdplay/etcdplay/engine"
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
	issuer, caKey, err := findIssuer(authorities, source.CAFile, source.CAKeyFile)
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
	life := cmp.Or(plans.DurationOr(&source.ValidFor, 0), year)
	leaf, err := issue(template, life, key.Public(), issuer, caKey)
	if err != nil {
		return nil, nil, err
	}
	return leaf.Completed(authorities), key, nil
}
