package certs

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// keyKind is the algorithm and the size of a key. Ed25519 has no size.
type keyKind struct {
	Algorithm x509.PublicKeyAlgorithm `json:"algorithm"`
	Bits      int                     `json:"bits"`
}

// kindAfter returns the kind of key that follows the one of a certificate: the same, since cipher suites
// and clients may depend on it. old may be nil.
func kindAfter(old *x509.Certificate) keyKind {
	if old != nil {
		switch key := old.PublicKey.(type) {
		case *rsa.PublicKey:
			return keyKind{x509.RSA, max(key.N.BitLen(), 2048)}
		case *ecdsa.PublicKey:
			return keyKind{x509.ECDSA, max(key.Params().BitSize, 256)}
		case ed25519.PublicKey:
			return keyKind{Algorithm: x509.Ed25519}
		}
	}
	return keyKind{x509.ECDSA, 256}
}

func (k keyKind) String() string {
	return strings.TrimSuffix(fmt.Sprint(k.Algorithm, " ", k.Bits), " 0")
}

// keyStore works with the keys of one host: with its openssl, or else with this program.
type keyStore struct {
	host       conn.Reader
	hasOpenSSL bool
	tool       *onhost.Tool // nil until it is needed
}

func openKeyStore(ctx context.Context, r conn.Reader) (*keyStore, error) {
	if r.Name() == localhost {
		return &keyStore{host: r}, nil
	}
	result, err := r.Query(ctx, conn.Command{Argv: []string{"/bin/sh", "-c", "openssl version"}, Unaffected: true})
	return &keyStore{host: r, hasOpenSSL: result.ExitCode == 0}, err
}

// findTool returns an error if this program cannot run on the host.
func (s *keyStore) findTool(ctx context.Context) (err error) {
	if s.tool == nil {
		if s.tool, err = onhost.Find(ctx, s.host); err != nil {
			return err
		}
	}
	if s.tool.Fits() != nil {
		return fmt.Errorf("%s needs openssl, or an etcdplay that is built for it, to work with its keys; keys of Ed25519 need the latter", s.host.Name())
	}
	return nil
}

// checkKind returns an error if the host cannot make and use such a key.
func (s *keyStore) checkKind(ctx context.Context, kind keyKind) error {
	if s.host.Name() == localhost || s.usesOpenSSL(kind.Algorithm) {
		return nil
	}
	return s.findTool(ctx)
}

// usesOpenSSL is false for Ed25519, with which openssl signs only files.
func (s *keyStore) usesOpenSSL(a x509.PublicKeyAlgorithm) bool {
	return s.hasOpenSSL && a != x509.Ed25519
}

// create makes a key in a new file, which only its owner can read.
func (s *keyStore) create(ctx context.Context, h engine.Hands, file string, kind keyKind) (*hostKey, error) {
	var err error
	switch q := (createRequest{file, kind}); {
	case s.host.Name() == localhost:
		_, err = createOnHost(ctx, "", q)
	case !s.usesOpenSSL(kind.Algorithm):
		if err = s.findTool(ctx); err == nil {
			err = s.tool.Do(ctx, h.Host, h.Progress, createVerb, q, &struct{}{})
		}
	case kind.Algorithm == x509.RSA:
		err = runScript(ctx, h.Host, nil, createScript, file, "openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:"+strconv.Itoa(kind.Bits))
	default:
		err = runScript(ctx, h.Host, nil, createScript, file, "openssl", "genpkey", "-algorithm", "EC",
			"-pkeyopt", "ec_paramgen_curve:P-"+strconv.Itoa(kind.Bits), "-pkeyopt", "ec_param_enc:named_curve")
	}
	if err != nil {
		return nil, fmt.Errorf("making the key %s: %w", file, err)
	}
	return s.open(ctx, file)
}

// errNoKey says that a file on a host is missing, or has no key that etcd could use.
var errNoKey = errors.New("is no usable key")

// open returns a key of the host. It signs until ctx ends.
func (s *keyStore) open(ctx context.Context, file string) (*hostKey, error) {
	k := &hostKey{ctx: ctx, store: s, file: file}
	der, err := k.use(s.hasOpenSSL, useRequest{File: file}, "pkey", "-in", "."+file, "-passin", "pass:", "-pubout", "-outform", "DER")
	if err != nil {
		return nil, err
	}
	if k.public, err = x509.ParsePKIXPublicKey(der); err != nil {
		return nil, fmt.Errorf("%s on %s %w: %w", file, s.host.Name(), errNoKey, err)
	}
	return k, nil
}

// matches reports whether the host has the key of a certificate in a file.
func (s *keyStore) matches(ctx context.Context, file string, c *x509.Certificate) (bool, error) {
	key, err := s.open(ctx, file)
	if errors.Is(err, errNoKey) {
		return false, nil
	}
	return err == nil && isKeyOf(key.public, c), err
}

// hostKey is a crypto.Signer whose key stays on its host.
type hostKey struct {
	ctx    context.Context // crypto.Signer has no place for one
	store  *keyStore
	file   string
	public crypto.PublicKey
}

func (k *hostKey) Public() crypto.PublicKey { return k.public }

func (k *hostKey) Sign(_ io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	_, isPSS := opts.(*rsa.PSSOptions)
	hash := strings.ToLower(strings.ReplaceAll(opts.HashFunc().String(), "-", ""))
	args := []string{"pkeyutl", "-sign", "-inkey", "." + k.file, "-passin", "pass:", "-pkeyopt", "digest:" + hash}
	if isPSS {
		args = append(args, "-pkeyopt", "rsa_padding_mode:pss", "-pkeyopt", "rsa_pss_saltlen:-1")
	}
	_, isEd25519 := k.public.(ed25519.PublicKey)
	return k.use(k.store.hasOpenSSL && !isEd25519, useRequest{File: k.file, Digest: digest, Hash: opts.HashFunc(), PSS: isPSS}, args...)
}

// use has the host answer the request, with these arguments of openssl or with this program.
func (k *hostKey) use(withOpenSSL bool, q useRequest, args ...string) (answer []byte, err error) {
	host := k.store.host
	switch {
	case withOpenSSL:
		result, err := host.Query(k.ctx, conn.Command{Argv: append([]string{"openssl"}, args...), Stdin: q.Digest, Unaffected: true})
		if err == nil && result.ExitCode != 0 {
			err = fmt.Errorf("%s on %s %w (openssl %s)", k.file, host.Name(), errNoKey, args[0])
		}
		return result.Stdout, err
	case host.Name() == localhost:
		answer, err = useOnHost(k.ctx, "", q)
	default:
		if err := k.store.findTool(k.ctx); err != nil {
			return nil, err
		}
		if err = k.store.tool.Ask(k.ctx, host, useVerb, q, &answer); !errors.As(err, new(*onhost.Error)) {
			return answer, err
		}
	}
	if err != nil {
		err = fmt.Errorf("%s on %s %w: %w", k.file, host.Name(), errNoKey, err)
	}
	return answer, err
}

const createVerb, useVerb = "key-create", "key-use"

// Verbs lists what this package runs on hosts.
func Verbs() []onhost.Verb {
	return []onhost.Verb{onhost.Define(createVerb, createOnHost), onhost.Define(useVerb, useOnHost)}
}

type createRequest struct {
	File string  `json:"file"`
	Kind keyKind `json:"kind"`
}

func createOnHost(_ context.Context, root onhost.Root, q createRequest) (none struct{}, err error) {
	var key crypto.Signer
	switch curves := map[int]elliptic.Curve{256: elliptic.P256(), 384: elliptic.P384(), 521: elliptic.P521()}; q.Kind.Algorithm {
	case x509.RSA:
		key, err = rsa.GenerateKey(rand.Reader, q.Kind.Bits)
	case x509.ECDSA:
		key, err = ecdsa.GenerateKey(curves[q.Kind.Bits], rand.Reader)
	default:
		_, key, err = ed25519.GenerateKey(rand.Reader)
	}
	if err != nil {
		return none, err
	}
	text, err := encodeKey(key)
	if err != nil {
		return none, err
	}
	if err := os.Remove(root.Path(q.File)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return none, err
	}
	f, err := os.OpenFile(root.Path(q.File), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return none, err
	}
	_, err = f.Write(text)
	return none, errors.Join(err, f.Close())
}

// useRequest asks for a signature, or without a digest for the public key in DER.
type useRequest struct {
	File   string      `json:"file"`
	Digest []byte      `json:"digest"` // for Ed25519, the message
	Hash   crypto.Hash `json:"hash"`
	PSS    bool        `json:"pss"` // with a salt as long as the digest, as in TLS
}

func useOnHost(_ context.Context, root onhost.Root, q useRequest) ([]byte, error) {
	key, err := readKey("key_file", root.Path(q.File))
	switch {
	case err != nil:
		return nil, err
	case q.Digest == nil:
		return x509.MarshalPKIXPublicKey(key.Public())
	case q.PSS:
		return key.Sign(rand.Reader, q.Digest, &rsa.PSSOptions{Hash: q.Hash, SaltLength: rsa.PSSSaltLengthEqualsHash})
	}
	return key.Sign(rand.Reader, q.Digest, q.Hash)
}
