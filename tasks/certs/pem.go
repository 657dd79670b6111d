package certs

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/textfile"
)

// chain is the certificates of a file, in their order.
type chain []*x509.Certificate

// parseChain returns the certificates in PEM text, and ignores all else.
func parseChain(text []byte) (all chain, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d is damaged: %w", len(all)+1, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, errors.New("it contains no certificate in PEM")
	}
	return all, nil
}

// readChain reads a file of this machine. arg is the name of the argument, for errors.
func readChain(arg, file string) (chain, error) {
	text, err := textfile.ReadCredential(arg, file)
	if err != nil {
		return nil, err
	}
	all, err := parseChain(text)
	if err != nil {
		return nil, fmt.Errorf("%s (%s): %w", file, arg, err)
	}
	return all, nil
}

func (all chain) encode() (text []byte) {
	for _, c := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}

func (all chain) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
}

func (all chain) contains(c *x509.Certificate) bool { return slices.ContainsFunc(all, c.Equal) }

// without returns the certificates that others does not have, each once.
func (all chain) without(others chain) (rest chain) {
	for _, c := range all {
		if !others.contains(c) && !rest.contains(c) {
			rest = append(rest, c)
		}
	}
	return rest
}

func (all chain) equal(other chain) bool {
	return slices.EqualFunc(all, other, (*x509.Certificate).Equal)
}

// completed returns the chain with the intermediate authorities among the candidates that it lacks.
func (all chain) completed(candidates chain) chain {
	for {
		last := all[len(all)-1]
		i := slices.IndexFunc(candidates, func(c *x509.Certificate) bool {
			return !isRoot(c) && !all.contains(c) && time.Now().Before(c.NotAfter) && last.CheckSignatureFrom(c) == nil
		})
		if i < 0 {
			return all
		}
		all = append(slices.Clip(all), candidates[i])
	}
}

// until returns when the first of the certificates expires.
func (all chain) until() time.Time {
	return slices.MinFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

// describeAuthority tells authorities apart that have the same subject.
func describeAuthority(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return fmt.Sprintf("%q (SHA-256 %x…, until %s)", c.Subject, sum[:4], formatDay(c.NotAfter))
}

func formatDay(t time.Time) string  { return t.UTC().Format(time.DateOnly) }
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// parseKey returns the first private key in PEM text, as etcd does. No error has a part of the text.
func parseKey(text []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return nil, errors.New("the key needs a passphrase")
		}
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // nil is no signer
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
		return nil, errors.New("the key is damaged, or not one of RSA, ECDSA or Ed25519")
	}
	return nil, errors.New("it contains no private key in PEM")
}

// readKey reads a key of this machine. arg is the name of the argument, for errors.
func readKey(arg, file string) (crypto.Signer, error) {
	text, err := textfile.ReadCredential(arg, file)
	if err != nil {
		return nil, err
	}
	key, err := parseKey(text)
	if err != nil {
		return nil, fmt.Errorf("%s (%s): %w", file, arg, err)
	}
	return key, nil
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// isKeyOf reports whether the certificate is for this public key.
func isKeyOf(public crypto.PublicKey, c *x509.Certificate) bool {
	key, ok := public.(interface{ Equal(crypto.PublicKey) bool })
	return ok && key.Equal(c.PublicKey)
}
