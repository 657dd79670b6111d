package certs

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/signing"
	"github.com/etcdplay/etcdplay/tasks/internal/host/certissue"
	"github.com/etcdplay/etcdplay/tasks/internal/host/startfile"
)

// order is one certificate that is to be issued.
type order struct {
	wanted
	file string    // CertFile without links
	old  pki.Chain // nil for a first certificate

	allowed   []string // the common names of which it needs one; nil for any
	shared    []string // the names that all members have
	isDamaged bool     // the file exists, and has no certificate that can be read
}

// group is a key with all its certificates. They change together.
type group struct {
	keyFile string // without links
	orders  []*order
}

// files returns the key's file first.
func (g group) files() []string {
	return append([]string{g.keyFile}, lists.Map(g.orders, func(o *order) string { return o.file })...)
}

// readGroups finds the files of the certificates, and reads the present ones and the host's clock. A file
// that is named twice becomes one order.
func readGroups(ctx context.Context, r conn.Reader, all []wanted) (groups []*group, machine pki.Host, err error) {
	r = conn.Remember(r)
	orders, keys := map[string]*order{}, map[string]string{}
	var files []string
	for _, w := range all {
		file, err := startfile.Resolve(ctx, r, w.CertFile)
		if err != nil {
			return nil, machine, err
		}
		key, err := startfile.Resolve(ctx, r, w.KeyFile)
		switch o := orders[file]; {
		case err != nil:
			return nil, machine, err
		case file == key:
			return nil, machine, fmt.Errorf("%s on %s has both a certificate and its key; give the key a file of its own first", file, r.Name())
		case o != nil && keys[file] != key:
			return nil, machine, fmt.Errorf("%s on %s is used with two keys, %s and %s; name one of them in both settings first", file, r.Name(), keys[file], key)
		case o != nil:
			o.Roles, o.Names = lists.AppendNew(slices.Clip(o.Roles), w.Roles...), lists.AppendNew(slices.Clip(o.Names), w.Names...)
			continue
		}
		i := slices.IndexFunc(groups, func(g *group) bool { return g.keyFile == key })
		if i < 0 {
			i, groups = len(groups), append(groups, &group{keyFile: key})
		}
		orders[file], keys[file], files = &order{wanted: w, file: file}, key, append(files, file)
		groups[i].orders = append(groups[i].orders, orders[file])
	}
	seen, machine, err := startfile.ReadFiles(ctx, r, files...)
	for file, o := range orders {
		o.old, o.isDamaged = seen[file].Chain, seen[file].Exists && seen[file].Chain == nil
	}
	return groups, machine, err
}

// keyKind is that of the new key.
func (o *order) keyKind() signing.KeyKind {
	if o.old == nil {
		return signing.KindLike(nil)
	}
	return signing.KindLike(o.old[0].PublicKey)
}

func (o *order) commonName() string {
	name := o.CommonName
	if o.old != nil {
		name = o.old[0].Subject.CommonName
	}
	if !o.allowsName(name) {
		return o.allowed[0]
	}
	return name
}

func (o *order) allowsName(name string) bool {
	return len(o.allowed) == 0 || slices.Contains(o.allowed, name)
}

// template returns the subject, the names and the uses of the new certificate: those of the old one, and
// what its roles and URLs need.
func (o *order) template() *x509.Certificate {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: o.CommonName}, KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true}
	if o.old != nil {
		old := o.old[0]
		t.Subject, t.RawSubject, t.URIs, t.EmailAddresses = old.Subject, old.RawSubject, old.URIs, old.EmailAddresses
		t.DNSNames, t.IPAddresses = slices.Clone(old.DNSNames), slices.Clone(old.IPAddresses)
		if o.keyKind().Algorithm == x509.RSA {
			t.KeyUsage |= x509.KeyUsageKeyEncipherment
		}
	}
	if name := o.commonName(); name != t.Subject.CommonName {
		t.Subject.CommonName, t.RawSubject = name, nil
	}
	for _, name := range pki.Uncovered(t, o.Names) {
		if ip := net.ParseIP(name); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, name)
		}
	}
	t.ExtKeyUsage = lists.Filter(usages, func(usage x509.ExtKeyUsage) bool {
		return o.needs(usage) || o.old != nil && pki.Allows(o.old[0], usage)
	})
	return t
}

func (o *order) needs(usage x509.ExtKeyUsage) bool {
	return slices.ContainsFunc(o.Roles, func(role string) bool { return pki.Roles[role].Usage == usage })
}

var usages = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}

// describe returns the subject, the names and the uses.
func describe(c *x509.Certificate) string {
	uses := lists.Map(lists.Filter(usages, func(u x509.ExtKeyUsage) bool { return pki.Allows(c, u) }), pki.UsageName)
	return fmt.Sprintf("%q for %s; %s", c.Subject, pki.ListNames(c), strings.Join(uses, ", "))
}

// lifetime is validFor, unless that is zero.
func (o *order) lifetime(validFor time.Duration) time.Duration {
	if o.old == nil {
		return cmp.Or(validFor, certissue.Year)
	}
	return cmp.Or(validFor, max(certissue.Year, o.old[0].NotAfter.Sub(o.old[0].NotBefore).Truncate(24*time.Hour)))
}

// request returns the certificate request in PEM. It also has the uses, for signers that copy extensions.
func (o *order) request(key *pki.HostKey) ([]byte, error) {
	t := o.template()
	oids := lists.Map(t.ExtKeyUsage, func(usage x509.ExtKeyUsage) asn1.ObjectIdentifier {
		return asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 3, 1 + slices.Index(usages, usage)}
	})
	uses, err := asn1.Marshal(oids)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: t.Subject, RawSubject: t.RawSubject, DNSNames: t.DNSNames, IPAddresses: t.IPAddresses, EmailAddresses: t.EmailAddresses, URIs: t.URIs,
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 37}, Value: uses}},
	}, key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), err
}
