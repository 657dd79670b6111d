// Package signing makes keys and signs certificates, for tasks, sandboxes and rehearsals. It must not judge them.
package signing

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"
)

// KeyKind is the algorithm and the size of a key. Ed25519 has no size.
type KeyKind struct {
	Algorithm x509.PublicKeyAlgorithm `json:"algorithm"`
	Bits      int                     `json:"bits"`
}

// KindLike returns the kind for the successor of a key, which may be nil. It is the same unless that is too
// weak, since cipher suites and clients may depend on it.
func KindLike(old crypto.PublicKey) KeyKind {
	switch key := old.(type) {
	case *rsa.PublicKey:
		return KeyKind{x509.RSA, max(key.N.BitLen(), 2048)}
	case *ecdsa.PublicKey:
		return KeyKind{x509.ECDSA, max(key.Params().BitSize, 256)}
	case ed25519.PublicKey:
		return KeyKind{Algorithm: x509.Ed25519}
	}
	return KeyKind{x509.ECDSA, 256}
}

func (k KeyKind) String() string {
	return strings.TrimSuffix(fmt.Sprint(k.Algorithm, " ", k.Bits), " 0")
}

// Generate makes a key. One of RSA without a size has 2048 bits.
func (k KeyKind) Generate() (crypto.Signer, error) {
	switch k.Algorithm {
	case x509.RSA:
		return rsa.GenerateKey(rand.Reader, max(k.Bits, 2048))
	case x509.ECDSA:
		return ecdsa.GenerateKey(map[int]elliptic.Curve{256: elliptic.P256(), 384: elliptic.P384(), 521: elliptic.P521()}[k.Bits], rand.Reader)
	}
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return key, err
}

// Pair is a certificate with its key.
type Pair struct {
	Cert *x509.Certificate
	Key  crypto.Signer
}

// Sign issues a certificate for a public key, with a random serial number.
func (ca Pair) Sign(template *x509.Certificate, public crypto.PublicKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Cert, public, ca.Key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// Issue is Sign for a new key. With the zero Pair, that key signs its own certificate.
func (ca Pair) Issue(template *x509.Certificate, kind KeyKind) (p Pair, err error) {
	if p.Key, err = kind.Generate(); err != nil {
		return p, err
	}
	if ca.Cert == nil {
		ca = Pair{template, p.Key}
	}
	p.Cert, err = ca.Sign(template, p.Key.Public())
	return p, err
}

// EncodeKey returns in PEM a key of RSA, ECDSA or Ed25519.
func EncodeKey(key crypto.Signer) []byte {
	der, _ := x509.MarshalPKCS8PrivateKey(key) // it fails only for other keys
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// HasSigned compares name and signature, and nothing else.
func HasSigned(ca, c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, ca.RawSubject) && ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

// Encode returns a certificate in PEM.
func Encode(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}
