package clientcert

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// signer is a key on a host, for one handshake.
type signer struct {
	ctx   context.Context // crypto.Signer has no place for one
	hosts *Hosts
	*reading
}

func (s *signer) Public() crypto.PublicKey { return s.Chain[0].PublicKey }

// Sign has the host sign, with its openssl or else with this program. After a failure, the host is read
// again before it is chosen.
func (s *signer) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) (signature []byte, err error) {
	_, isPSS := opts.(*rsa.PSSOptions)
	q := signRequest{CertFile: s.Files.CertFile, KeyFile: s.Files.KeyFile, Digest: digest, Hash: opts.HashFunc(), PSS: isPSS}
	if s.needsLoan() {
		signature, err = s.signWithLoan(q)
	} else {
		signature, err = signWithOpenSSL(s.ctx, s.reader, q)
	}
	if err == nil && !q.isSignedBy(s.Public(), signature) {
		err = fmt.Errorf("it is not the key of %s", q.CertFile)
	}
	if err == nil {
		return signature, nil
	}
	s.hosts.mu.Lock()
	s.spoilt = true
	s.hosts.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, s.ctx.Err()
	}
	return nil, &Error{fmt.Sprintf("%s cannot sign with %s: %v", s.host, q.KeyFile, err)}
}

// needsLoan reports whether the host can sign only with this program. openssl takes the message for
// Ed25519 only from a file.
func (r *reading) needsLoan() bool {
	if r.Chain == nil {
		return false
	}
	_, isEd25519 := r.Chain[0].PublicKey.(ed25519.PublicKey)
	return !r.hasOpenSSL || isEd25519
}

// signRequest has no secret.
type signRequest struct {
	CertFile string      `json:"cert_file"`
	KeyFile  string      `json:"key_file"`
	Digest   []byte      `json:"digest"` // for Ed25519, the message
	Hash     crypto.Hash `json:"hash"`
	PSS      bool        `json:"pss"` // with a salt as long as the digest, as in TLS
}

func (q signRequest) options() crypto.SignerOpts {
	if q.PSS {
		return &rsa.PSSOptions{Hash: q.Hash, SaltLength: rsa.PSSSaltLengthEqualsHash}
	}
	return q.Hash
}

func (q signRequest) isSignedBy(public crypto.PublicKey, signature []byte) bool {
	switch key := public.(type) {
	case *rsa.PublicKey:
		if pss, ok := q.options().(*rsa.PSSOptions); ok {
			return rsa.VerifyPSS(key, q.Hash, q.Digest, signature, pss) == nil
		}
		return rsa.VerifyPKCS1v15(key, q.Hash, q.Digest, signature) == nil
	case *ecdsa.PublicKey:
		return ecdsa.VerifyASN1(key, q.Digest, signature)
	case ed25519.PublicKey:
		return ed25519.Verify(key, q.Digest, signature)
	}
	return false
}

func signWithOpenSSL(ctx context.Context, r conn.Reader, q signRequest) ([]byte, error) {
	hash := strings.ToLower(strings.ReplaceAll(q.Hash.String(), "-", ""))
	argv := []string{"openssl", "pkeyutl", "-sign", "-inkey", "." + q.KeyFile, "-passin", "pass:", "-pkeyopt", "digest:" + hash}
	if q.PSS {
		argv = append(argv, "-pkeyopt", "rsa_padding_mode:pss", "-pkeyopt", "rsa_pss_saltlen:-1")
	}
	result, err := r.Query(ctx, conn.Command{Argv: argv, Stdin: q.Digest, Unaffected: true})
	if err == nil && result.ExitCode != 0 {
		line, _, _ := strings.Cut(strings.TrimSpace(string(result.Stderr)), "\n")
		err = fmt.Errorf("openssl: %s", line)
	}
	return result.Stdout, err
}

const signVerb = "sign-handshake"

// Verbs lists what this package runs on hosts.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(signVerb, signOnHost)} }

func signOnHost(_ context.Context, root onhost.Root, q signRequest) ([]byte, error) {
	cert, certErr := input.Read(input.Key, root.Path(q.CertFile))
	key, keyErr := input.Read(input.Key, root.Path(q.KeyFile))
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return pair.PrivateKey.(crypto.Signer).Sign(rand.Reader, q.Digest, q.options())
}
