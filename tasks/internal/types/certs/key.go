package certs

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/owner"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// keyStore works with the keys of one host: with its openssl, or else with this program.
type keyStore struct {
	host       conn.Reader
	hasOpenSSL bool
	tool       *onhost.Tool // nil until it is needed
}

func newKeyStore(r conn.Reader, h pki.Host) *keyStore {
	return &keyStore{host: r, hasOpenSSL: h.HasOpenSSL && r.Name() != localhost}
}

// findTool returns an error if this program cannot run on the host.
func (s *keyStore) findTool(ctx context.Context) (err error) {
	if s.tool == nil {
		if s.tool, err = onhost.Find(ctx, s.host); err != nil {
			return err
		}
	}
	if s.tool.Fits() != nil {
		return fmt.Errorf("%s needs openssl, or an etcdplay binary built for that host, to work with its keys; Ed25519 keys need etcdplay", s.host.Name())
	}
	return nil
}

// checkKind returns an error if the host cannot make and use such a key.
func (s *keyStore) checkKind(ctx context.Context, kind signing.KeyKind) error {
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
func (s *keyStore) create(ctx context.Context, h engine.Hands, file string, kind signing.KeyKind) (*pki.HostKey, error) {
	var err error
	switch q := (createRequest{File: file, Kind: kind}); {
	case s.host.Name() == localhost:
		_, err = createOnHost(ctx, "", q)
	case !s.usesOpenSSL(kind.Algorithm):
		q.Workplace = owner.Workplace{Dir: path.Dir(path.Dir(file)), User: h.Cluster.User}
		if err = s.findTool(ctx); err == nil {
			err = s.tool.Do(ctx, h.Host, h.Progress, createVerb, q, &struct{}{})
		}
	case kind.Algorithm == x509.RSA:
		err = startfile.RunScript(ctx, h.Host, nil, startfile.CreateScript, file, "openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:"+strconv.Itoa(kind.Bits))
	default:
		err = startfile.RunScript(ctx, h.Host, nil, startfile.CreateScript, file, "openssl", "genpkey", "-algorithm", "EC",
			"-pkeyopt", "ec_paramgen_curve:P-"+strconv.Itoa(kind.Bits), "-pkeyopt", "ec_param_enc:named_curve")
	}
	if err != nil {
		return nil, fmt.Errorf("creating the key %s: %w", file, err)
	}
	return s.open(ctx, file)
}

// open returns a key of the host. It signs until ctx ends.
func (s *keyStore) open(ctx context.Context, file string) (*pki.HostKey, error) {
	k := &pki.HostKey{File: file}
	k.Ask = func(q pki.KeyRequest) ([]byte, error) { return s.ask(ctx, signing.KindLike(k.PublicKey), q) }
	der, err := k.Ask(pki.KeyRequest{File: file})
	if err != nil {
		return nil, err
	}
	if k.PublicKey, err = x509.ParsePKIXPublicKey(der); err != nil {
		return nil, fmt.Errorf("%s on %s %w: %w", file, s.host.Name(), pki.ErrNoKey, err)
	}
	return k, nil
}

// matches reports whether the host has the key of a certificate in a file.
func (s *keyStore) matches(ctx context.Context, file string, c *x509.Certificate) (bool, error) {
	key, err := s.open(ctx, file)
	if errors.Is(err, pki.ErrNoKey) {
		return false, nil
	}
	return err == nil && pki.IsSameKey(key.PublicKey, c.PublicKey), err
}

// ask has the host answer the request, with openssl or with this program.
func (s *keyStore) ask(ctx context.Context, kind signing.KeyKind, q pki.KeyRequest) (answer []byte, err error) {
	switch {
	case s.usesOpenSSL(kind.Algorithm):
		return q.AskOpenSSL(ctx, s.host)
	case s.host.Name() == localhost:
		answer, err = useOnHost(ctx, "", q)
	default:
		if err := s.findTool(ctx); err != nil {
			return nil, err
		}
		if err = s.tool.Ask(ctx, s.host, useVerb, q, &answer); !errors.As(err, new(*onhost.Error)) {
			return answer, err
		}
	}
	if err != nil {
		err = fmt.Errorf("%s on %s %w: %w", q.File, s.host.Name(), pki.ErrNoKey, err)
	}
	return answer, err
}

const createVerb, useVerb = "key-create", "key-use"

// Verbs lists what this package runs on hosts.
func Verbs() []onhost.Verb {
	return []onhost.Verb{onhost.Define(createVerb, createOnHost), onhost.Define(useVerb, useOnHost)}
}

type createRequest struct {
	File      string          `json:"file"`
	Kind      signing.KeyKind `json:"kind"`
	Workplace owner.Workplace `json:"workplace,omitzero"`
}

func createOnHost(_ context.Context, root onhost.Root, q createRequest) (none struct{}, err error) {
	key, err := q.Kind.Generate()
	if err != nil {
		return none, err
	}
	if err := q.Workplace.Enter(); err != nil {
		return none, err
	}
	if err := os.Remove(root.Path(q.File)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return none, err
	}
	f, err := os.OpenFile(root.Path(q.File), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return none, err
	}
	_, err = f.Write(signing.EncodeKey(key))
	return none, errors.Join(err, f.Close())
}

func useOnHost(_ context.Context, root onhost.Root, q pki.KeyRequest) ([]byte, error) {
	return q.Answer(root.Path(q.File))
}
