package clientcert

import (
	"context"
	"crypto/x509"
	"fmt"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/pki"
)

// sign has the host sign, with its openssl or else with this program. After a failure, the host is read
// again before it is chosen.
func (m *memory) sign(ctx context.Context, r *reading, q pki.KeyRequest) (signature []byte, err error) {
	if r.needsLoan() {
		signature, err = m.signWithLoan(ctx, r, q)
	} else {
		signature, err = q.AskOpenSSL(ctx, r.reader)
	}
	if err == nil && !q.IsSignedBy(r.Chain[0].PublicKey, signature) {
		err = fmt.Errorf("it is not the key of %s", r.Files.CertFile)
	}
	if err == nil {
		return signature, nil
	}
	m.mu.Lock()
	r.spoilt = true
	m.mu.Unlock()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return nil, &Error{fmt.Sprintf("%s cannot sign with %s: %v", r.host, q.File, err)}
}

// needsLoan reports whether the host can sign only with this program. openssl takes the message for
// Ed25519 only from a file.
func (r *reading) needsLoan() bool {
	return r.Chain != nil && (!r.hasOpenSSL || r.Chain[0].PublicKeyAlgorithm == x509.Ed25519)
}

const signVerb = "sign-handshake"

// Verbs lists what this package runs on hosts.
func Verbs() []onhost.Verb { return []onhost.Verb{onhost.Define(signVerb, signOnHost)} }

func signOnHost(_ context.Context, root onhost.Root, q pki.KeyRequest) ([]byte, error) {
	return q.Answer(root.Path(q.File))
}
