package twin

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"math/big"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// certificates is what a host has of them.
type certificates struct {
	own     []ownCertificate
	trusted []trustedFile
}

// ownCertificate is a certificate of a member.
type ownCertificate struct {
	file  string
	chain []*x509.Certificate // the member's own first; none if the file has no certificate
	use   use
	key   string // the file of its key; "" if no setting names one
	fits  keyFit
}

// use is what a member uses a certificate for.
type use struct{ clients, peers bool }

// keyFit says whether a key belongs to its certificate.
type keyFit int

const (
	keyFits    keyFit = iota // or it is not known
	keyMissing               // there is no such file
	keyBroken                // the file has no key that could be read without a passphrase
	keyOfOther               // it belongs to another certificate
)

// trustedFile is a file with the authorities that a member trusts.
type trustedFile struct {
	file  string
	certs []*x509.Certificate
}

// readCertificates reads the certificates that the member uses, or would use. It never reads a key:
// the host itself tells whether one belongs to its certificate.
func (h *Host) readCertificates(ctx context.Context, r conn.Reader) error {
	tls := engine.ServerTLS{}
	if expected := h.Spec.Member.ServerTLS; expected != nil {
		tls = *expected
	}
	at := func(flag, otherwise string) string {
		if set, _ := h.Start.Setting(flag); set.Value != "" {
			if onHost := h.Start.HostPath(set.Value); onHost != "" {
				return onHost
			}
			return set.Value
		}
		if h.Start.HasMember() || !path.IsAbs(otherwise) {
			return ""
		}
		return otherwise
	}
	for _, f := range []struct {
		cert, key string
		use       use
	}{
		{at("cert-file", tls.CertFile), at("key-file", tls.KeyFile), use{clients: true}},
		{at("peer-cert-file", tls.PeerCertFile), at("peer-key-file", tls.PeerKeyFile), use{peers: true}},
		{at("client-cert-file", ""), at("client-key-file", ""), use{clients: true}},
		{at("peer-client-cert-file", ""), at("peer-client-key-file", ""), use{peers: true}},
	} {
		if f.cert == "" {
			continue
		}
		if i := slices.IndexFunc(h.own, func(c ownCertificate) bool { return c.file == f.cert }); i >= 0 {
			h.own[i].use = use{h.own[i].use.clients || f.use.clients, h.own[i].use.peers || f.use.peers}
			continue
		}
		chain, err := readPublic(ctx, r, f.cert)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		c := ownCertificate{file: f.cert, chain: chain, use: f.use, key: f.key}
		if len(chain) > 0 && f.key != "" {
			if c.fits, err = compareKey(ctx, r, f.key, chain[0]); err != nil {
				return err
			}
		}
		h.own = append(h.own, c)
	}
	for _, file := range []string{at("trusted-ca-file", tls.CAFile), at("peer-trusted-ca-file", tls.PeerCAFile)} {
		if file == "" || slices.ContainsFunc(h.trusted, func(t trustedFile) bool { return t.file == file }) {
			continue
		}
		certs, err := readPublic(ctx, r, file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		h.trusted = append(h.trusted, trustedFile{file, certs})
	}
	return nil
}

// publicPart prints the certificates in a file, which may have a key as well.
const publicPart = `exec sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/p' "$SANDBOX_ROOT$1"`

// readPublic reads the certificates in a file of the host.
func readPublic(ctx context.Context, r conn.Reader, file string) ([]*x509.Certificate, error) {
	result, err := r.Query(ctx, conn.Command{Argv: []string{"sh", "-c", publicPart, "sh", file}})
	if err != nil {
		return nil, err
	}
	if result.ExitCode != 0 {
		if _, err := r.Stat(ctx, file); errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return parsePEM(result.Stdout), nil
}

// parsePEM returns the certificates in a text, without those that cannot be parsed.
func parsePEM(text []byte) (all []*x509.Certificate) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return all
		}
		if cert, err := x509.ParseCertificate(block.Bytes); block.Type == "CERTIFICATE" && err == nil {
			all = append(all, cert)
		}
	}
}

// compareKey has the host compare a key with its certificate, as the task type etcd_certificates
// does.
func compareKey(ctx context.Context, r conn.Reader, file string, cert *x509.Certificate) (keyFit, error) {
	if _, err := r.Stat(ctx, file); errors.Is(err, fs.ErrNotExist) {
		return keyMissing, nil
	} else if err != nil {
		return keyFits, err
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{"openssl", "pkey", "-in", "." + file, "-passin", "pass:", "-pubout", "-outform", "DER"}})
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && result.ExitCode == 127:
		return keyFits, nil // without openssl, this cannot be told
	case err != nil:
		return keyFits, err
	case result.ExitCode != 0:
		return keyBroken, nil
	case !bytes.Equal(result.Stdout, cert.RawSubjectPublicKeyInfo):
		return keyOfOther, nil
	}
	return keyFits, nil
}

// installRevocations writes empty lists, since etcd refuses everybody without the file. It does not verify them.
func (h *Host) installRevocations(r root) error {
	for _, flag := range []string{"client-crl-file", "peer-crl-file"} {
		set, _ := h.Start.Setting(flag)
		if file := h.Start.HostPath(set.Value); set.Value != "" && path.IsAbs(file) {
			ca, err := signing.Pair{}.Issue(&x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCRLSign}, signing.KindLike(nil))
			if err != nil {
				return err
			}
			list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1)}, ca.Cert, ca.Key)
			if err := errors.Join(err, r.write(path.Clean(file), list, 0o644)); err != nil {
				return err
			}
		}
	}
	return nil
}
