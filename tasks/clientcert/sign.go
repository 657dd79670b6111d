package clientcert

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"fmt"
	"io"

	"github.com/etcdplay/etcdplay/tasks/internal/pki"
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
	q := pki.NewKeyRequest(s.Files.KeyFile, digest, opts)
	if s.needsLoan() {
		signature, err = s.signWithLoan(q)
	} else {
		signature, err = q.AskOpenSSL(s.ctx, s.reader)
	}
	if err == nil && !q.IsSignedBy(s.Public(), signature) {
		err = fmt.Errorf("it is not the key of %s", s.Files.CertFile)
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
	return nil, &Error{fmt.Sprintf("%s cannot sign with %s: %v", s.host, q.File, err)}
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

const signVerb = "sign-handshake"

// Verbs lists what this package runs on hosts.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(signVerb, signOnHost)} }

func signOnHost(_ context.Context, root onhost.Root, q pki.KeyRequest) ([]byte, error) {
	return q.Answer(root.Path(q.File))
}
