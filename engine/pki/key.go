package pki

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

var errEncrypted = errors.New("is encrypted, and neither etcd nor etcdplay asks for a passphrase")

// ParseKey returns the first private key in PEM text, as etcd does. Its error is a predicate, without a part of the key.
func ParseKey(text []byte) (crypto.Signer, error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return nil, errEncrypted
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
		if hasExplicitCurve(block.Bytes) {
			return nil, errors.New(explicitCurve + "; convert the key with openssl ec -param_enc named_curve")
		}
		return nil, errors.New("cannot be used: it is damaged, or not an RSA, ECDSA or Ed25519 key in a format that openssl writes")
	}
	return nil, errors.New("contains no PEM private key" + describeNonPEM(text))
}

// ReadKey reads a key of this machine. arg is the name of the argument, for errors.
func ReadKey(arg, file string) (crypto.Signer, error) {
	key, err := readLocal(arg, file, ParseKey)
	if errors.Is(err, errEncrypted) {
		err = fmt.Errorf("%w; write an unencrypted copy that only you can read, and name that file instead: (umask 077; openssl pkey -in %s -out %[2]s.plain)", err, file)
	}
	return key, err
}

// IsSameKey reports whether both are known and equal.
func IsSameKey(a, b crypto.PublicKey) bool {
	key, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && key.Equal(b)
}

// KeyRequest asks the host of a key for a signature, or without a digest for the public key in DER. It has no secret.
type KeyRequest struct {
	File   string      `json:"file"`
	Digest []byte      `json:"digest"` // for Ed25519, the message
	Hash   crypto.Hash `json:"hash"`
	PSS    bool        `json:"pss"` // with a salt as long as the digest, as in TLS
}

// HostKey is a crypto.Signer whose key stays on its host.
type HostKey struct {
	File      string
	PublicKey crypto.PublicKey
	Ask       func(KeyRequest) ([]byte, error)
}

func (k *HostKey) Public() crypto.PublicKey { return k.PublicKey }

func (k *HostKey) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	_, isPSS := opts.(*rsa.PSSOptions)
	return k.Ask(KeyRequest{k.File, digest, opts.HashFunc(), isPSS})
}

// ErrNoKey says that a file on a host is missing, or has no key that etcd could use.
var ErrNoKey = errors.New("is not a usable key")

// AskOpenSSL has the host's openssl answer. That cannot sign with Ed25519.
func (q KeyRequest) AskOpenSSL(ctx context.Context, r conn.Reader) ([]byte, error) {
	argv := []string{"openssl", "pkey", "-in", "." + q.File, "-passin", "pass:", "-pubout", "-outform", "DER"}
	if q.Digest != nil {
		hash := strings.ToLower(strings.ReplaceAll(q.Hash.String(), "-", ""))
		argv = []string{"openssl", "pkeyutl", "-sign", "-inkey", "." + q.File, "-passin", "pass:", "-pkeyopt", "digest:" + hash}
	}
	if q.PSS {
		argv = append(argv, "-pkeyopt", "rsa_padding_mode:pss", "-pkeyopt", "rsa_pss_saltlen:-1")
	}
	result, err := r.Query(ctx, conn.Command{Argv: argv, Stdin: q.Digest, Unaffected: true})
	if err == nil && result.ExitCode != 0 {
		line, _, _ := strings.Cut(strings.TrimSpace(string(result.Stderr)), "\n")
		err = fmt.Errorf("%s on %s %w (openssl: %s)", q.File, r.Name(), ErrNoKey, line)
	}
	return result.Stdout, err
}

// Answer answers with a file of this machine.
func (q KeyRequest) Answer(file string) ([]byte, error) {
	switch key, err := ReadKey("key_file", file); {
	case err != nil:
		return nil, err
	case q.Digest == nil:
		return x509.MarshalPKIXPublicKey(key.Public())
	case q.PSS:
		return key.Sign(rand.Reader, q.Digest, &rsa.PSSOptions{Hash: q.Hash, SaltLength: rsa.PSSSaltLengthEqualsHash})
	default:
		return key.Sign(rand.Reader, q.Digest, q.Hash)
	}
}

// IsSignedBy reports whether an answer comes from the key.
func (q KeyRequest) IsSignedBy(public crypto.PublicKey, signature []byte) bool {
	switch key := public.(type) {
	case *rsa.PublicKey:
		if q.PSS {
			return rsa.VerifyPSS(key, q.Hash, q.Digest, signature, nil) == nil
		}
		return rsa.VerifyPKCS1v15(key, q.Hash, q.Digest, signature) == nil
	case *ecdsa.PublicKey:
		return ecdsa.VerifyASN1(key, q.Digest, signature)
	case ed25519.PublicKey:
		return ed25519.Verify(key, q.Digest, signature)
	}
	return false
}
