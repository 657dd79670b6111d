// Package pki parses and judges certificates and keys, and reads them from hosts and from handshakes.
// It knows what etcd asks of them. It must not know settings, members or tasks. No private key leaves its host.
//
// Begin reading at Demand, the one judge. Read says what is on disk, and Shake what a process has loaded.
package pki

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// Chain is the certificates of a file or of a handshake, in their order.
type Chain []*x509.Certificate

var errNoCertificate = errors.New("contains no PEM certificate")

// ParseChain returns the certificates in PEM text, and ignores all else. Its error is a predicate for the name of the file.
func ParseChain(text []byte) (all Chain, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil && hasExplicitCurve(block.Bytes) {
			return nil, errors.New(explicitCurve + "; create the key and the certificate again, and give openssl the option -pkeyopt ec_param_enc:named_curve")
		}
		if err != nil {
			return nil, fmt.Errorf("is damaged in certificate %d: %w", len(all)+1, err)
		}
		all = append(all, c)
	}
	if all == nil {
		return nil, fmt.Errorf("%w%s", errNoCertificate, describeNonPEM(text))
	}
	return all, nil
}

// describeNonPEM says what a file contains instead of the expected PEM block, and the remedy; "" if that is not known.
func describeNonPEM(text []byte) string {
	block, _ := pem.Decode(text)
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return ": it is empty"
	case !bytes.Equal(text, input.Decode(text)): // a file of a host, which etcd reads as it is
		return ": it begins with a byte order mark, which etcd does not accept; save it as UTF-8 without one"
	case block != nil:
		return fmt.Sprintf(": it contains %q", block.Type)
	case bytes.Contains(text, []byte("----------BEGIN ")):
		return ": two blocks are joined without a line break; put each -----BEGIN on a line of its own"
	case bytes.Count(text, []byte("-----BEGIN ")) > bytes.Count(text, []byte("-----END ")):
		return ": it is truncated, since the line with -----END is missing; copy the whole file again"
	case bytes.Contains(text, []byte("-----BEGIN ")) && !bytes.Contains(bytes.TrimSpace(text), []byte("\n")):
		return ": it is on one line; restore its line breaks, which a copy through JSON or a variable may have lost"
	case bytes.Contains(text, []byte("-----BEGIN ")):
		return ": the text between -----BEGIN and -----END is damaged; copy the whole file again"
	case bytes.IndexByte(text, 0) >= 0:
		return ": it is a binary file, such as DER, or UTF-16 without a byte order mark; save it as PEM, in UTF-8. " +
			"For DER, use openssl x509 -inform DER for a certificate, or openssl pkey -inform DER for a key"
	}
	return ""
}

// ReadChain reads a file of this machine. arg is the name of the argument, for errors.
func ReadChain(arg, file string) (Chain, error) { return readLocal(arg, file, ParseChain) }

// ReadOwn reads a file that the inventory names for this program. What is wrong with it is reported when a client is made.
func ReadOwn(file string) *File {
	chain, _ := ReadChain("", file)
	return &File{Path: file, Chain: chain}
}

func readLocal[T any](arg, file string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := input.Read(input.Key, file)
	if err != nil {
		return parsed, fmt.Errorf("%w (%s)", err, arg)
	}
	if parsed, err = parse(text); err != nil {
		err = fmt.Errorf("%s (%s) %w", file, arg, err)
	}
	return parsed, err
}

// Encode returns the certificates in PEM.
func (all Chain) Encode() []byte {
	return lists.FlatMap(all, signing.Encode)
}

// Pool returns nil for no certificates, which stands for the roots of the system.
func (all Chain) Pool() *x509.CertPool {
	if len(all) == 0 {
		return nil
	}
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
}

// WithKey returns the chain for a handshake.
func (all Chain) WithKey(key crypto.Signer) *tls.Certificate {
	pair := &tls.Certificate{PrivateKey: key, Leaf: all[0]}
	for _, c := range all {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair
}

func (all Chain) contains(c *x509.Certificate) bool { return slices.ContainsFunc(all, c.Equal) }

// Without returns the certificates that others does not have, each once.
func (all Chain) Without(others Chain) (rest Chain) {
	for _, c := range all {
		if !others.contains(c) && !rest.contains(c) {
			rest = append(rest, c)
		}
	}
	return rest
}

// Equal reports whether both have the same certificates in the same order.
func (all Chain) Equal(other Chain) bool {
	return slices.EqualFunc(all, other, (*x509.Certificate).Equal)
}

// Completed returns the chain with the intermediate authorities among the candidates that it lacks.
func (all Chain) Completed(candidates Chain) Chain {
	for _, c := range all[len(all)-1:].Issuers(candidates.Without(all)) {
		if !isRoot(c) && time.Now().Before(c.NotAfter) {
			return append(slices.Clip(all), c).Completed(candidates)
		}
	}
	return all
}

// Issuers returns the authorities that have signed a certificate of the chain, or are one, whatever the dates are.
func (all Chain) Issuers(authorities Chain) Chain {
	return lists.Filter(authorities, func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(all, func(c *x509.Certificate) bool { return c.Equal(ca) || signing.HasSigned(ca, c) })
	})
}

// IsIssued reports whether the chain has one of its Issuers among the authorities.
func (all Chain) IsIssued(authorities Chain) bool { return all.Issuers(authorities) != nil }

// IssuerName returns the subject of the authority that the chain needs.
func (all Chain) IssuerName() string { return all[len(all)-1].Issuer.String() }

func compareEnds(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// Until returns when the first of the certificates expires.
func (all Chain) Until() time.Time { return slices.MinFunc(all, compareEnds).NotAfter }

// LongestLasting returns the certificate that expires last; nil if there is none.
func (all Chain) LongestLasting() Chain {
	if len(all) == 0 {
		return nil
	}
	return Chain{slices.MaxFunc(all, compareEnds)}
}

func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, c.RawIssuer) }

// Names returns all subject alternative names.
func Names(c *x509.Certificate) []string {
	return slices.Concat(c.DNSNames, lists.Map(c.IPAddresses, net.IP.String), lists.Map(c.URIs, (*url.URL).String), c.EmailAddresses)
}

// DescribeAuthority tells authorities apart that have the same subject.
func DescribeAuthority(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return fmt.Sprintf("%q (SHA-256 %x…, until %s)", c.Subject, sum[:4], FormatDay(c.NotAfter))
}

// FormatDay and FormatTime write the dates in messages.
func FormatDay(t time.Time) string  { return t.UTC().Format(time.DateOnly) }
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
