package twin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"math/big"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
)

// certificates is what a host has of them.
type certificates struct {
	own     []ownCertificate
	trusted []*pki.File // with the authorities that the member trusts
}

// ownCertificate is a certificate of a member.
type ownCertificate struct {
	*pki.File
	key *pki.File // nil if no setting names one
	use use
}

// use is what a member uses a certificate for.
type use struct{ clients, peers bool }

// readCertificates reads the certificates that the member uses, or would use. It never reads a key:
// the host itself tells whether one belongs to its certificate.
func (h *Host) readCertificates(ctx context.Context, r conn.Reader) error {
	tls := engine.ServerTLS{}
	if expected := h.Spec.Member.ServerTLS; expected != nil {
		tls = *expected
	}
	var files []*pki.File
	at := func(flag, otherwise string, content pki.Content) *pki.File {
		name := otherwise
		if set, _ := h.Start.Setting(flag); set.Value != "" {
			name = cmp.Or(h.Start.HostPath(set.Value), set.Value)
		} else if h.Start.HasMember() || !path.IsAbs(otherwise) {
			return nil
		}
		files = append(files, &pki.File{Path: path.Join("/", name), Content: content})
		return files[len(files)-1]
	}
	own := []ownCertificate{
		{at("cert-file", tls.CertFile, pki.Certificates), at("key-file", tls.KeyFile, pki.Key), use{clients: true}},
		{at("peer-cert-file", tls.PeerCertFile, pki.Certificates), at("peer-key-file", tls.PeerKeyFile, pki.Key), use{peers: true}},
		{at("client-cert-file", "", pki.Certificates), at("client-key-file", "", pki.Key), use{clients: true}},
		{at("peer-client-cert-file", "", pki.Certificates), at("peer-client-key-file", "", pki.Key), use{peers: true}},
	}
	trusted := []*pki.File{at("trusted-ca-file", tls.CAFile, pki.Certificates), at("peer-trusted-ca-file", tls.PeerCAFile, pki.Certificates)}
	if files == nil {
		return nil
	}
	_, err := pki.Read(ctx, r, "", "", files...)
	for _, o := range slices.DeleteFunc(own, func(o ownCertificate) bool { return isMissing(o.File) }) {
		if i := slices.IndexFunc(h.own, func(c ownCertificate) bool { return c.Path == o.Path }); i >= 0 {
			h.own[i].use = use{h.own[i].use.clients || o.use.clients, h.own[i].use.peers || o.use.peers}
		} else {
			h.own = append(h.own, o)
		}
	}
	h.trusted = slices.DeleteFunc(trusted, isMissing)
	return err
}

func isMissing(f *pki.File) bool { return f == nil || !f.Exists && !f.Denied }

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
