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
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// order is one certificate that is to be issued.
type order struct {
	wanted
	file string // CertFile without links
	old  chain  // nil for a first certificate

	allowed   []string // the common names of which it needs one; nil for any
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
func readGroups(ctx context.Context, r conn.Reader, all []wanted) (groups []*group, now time.Time, err error) {
	r = conn.Remember(r)
	orders, keys := map[string]*order{}, map[string]string{}
	var files []string
	for _, w := range all {
		file, err := resolve(ctx, r, w.CertFile)
		if err != nil {
			return nil, now, err
		}
		key, err := resolve(ctx, r, w.KeyFile)
		switch o := orders[file]; {
		case err != nil:
			return nil, now, err
		case file == key:
			return nil, now, fmt.Errorf("%s on %s has both a certificate and its key; give the key a file of its own first", file, r.Name())
		case o != nil && keys[file] != key:
			return nil, now, fmt.Errorf("%s on %s is used with two keys, %s and %s; name one of them in both settings first", file, r.Name(), keys[file], key)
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
	seen, now, err := readFiles(ctx, r, files...)
	for file, o := range orders {
		o.old, o.isDamaged = seen[file].chain, seen[file].exists && seen[file].chain == nil
	}
	return groups, now, err
}

// oldLeaf is nil for a first certificate.
func (o *order) oldLeaf() *x509.Certificate {
	if o.old == nil {
		return nil
	}
	return o.old[0]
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

// hosts returns the names and addresses that the certificate must cover.
func (o *order) hosts() (all []string) {
	for _, name := range o.Names {
		if u, err := url.Parse(name); err == nil && strings.Contains(name, "://") {
			name = u.Hostname()
		}
		if ip := net.ParseIP(name); name != "" && !ip.IsUnspecified() {
			all = lists.AppendNew(all, name)
		}
	}
	return all
}

// template returns the subject, the names and the uses of the new certificate: those of the old one, and
// what its roles and URLs need.
func (o *order) template() *x509.Certificate {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: o.CommonName}, KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true}
	if old := o.oldLeaf(); old != nil {
		t.Subject, t.RawSubject, t.URIs, t.EmailAddresses = old.Subject, old.RawSubject, old.URIs, old.EmailAddresses
		t.DNSNames, t.IPAddresses = slices.Clone(old.DNSNames), slices.Clone(old.IPAddresses)
		if kindAfter(old).Algorithm == x509.RSA {
			t.KeyUsage |= x509.KeyUsageKeyEncipherment
		}
	}
	if name := o.commonName(); name != t.Subject.CommonName {
		t.Subject.CommonName, t.RawSubject = name, nil
	}
	for _, name := range o.hosts() {
		if t.VerifyHostname(name) == nil {
			continue
		}
		if ip := net.ParseIP(name); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, name)
		}
	}
	for _, usage := range usages {
		if o.needs(usage) || o.old != nil && allows(o.old[0], usage) {
			t.ExtKeyUsage = append(t.ExtKeyUsage, usage)
		}
	}
	return t
}

func (o *order) needs(usage x509.ExtKeyUsage) bool {
	return slices.ContainsFunc(o.Roles, func(role string) bool { return roles[role].usage == usage })
}

var usages = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}

func usageName(usage x509.ExtKeyUsage) string {
	if usage == x509.ExtKeyUsageClientAuth {
		return "clientAuth"
	}
	return "serverAuth"
}

// allows reports whether the certificate has this extended key usage, or none, which allows all.
func allows(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// namesOf returns all subject alternative names.
func namesOf(c *x509.Certificate) []string {
	return slices.Concat(c.DNSNames, lists.Map(c.IPAddresses, net.IP.String), c.EmailAddresses, lists.Map(c.URIs, (*url.URL).String))
}

// describe returns the subject, the names and the uses.
func describe(c *x509.Certificate) string {
	uses := lists.Map(lists.Filter(usages, func(u x509.ExtKeyUsage) bool { return allows(c, u) }), usageName)
	return fmt.Sprintf("%q for %s; %s", c.Subject, cmp.Or(strings.Join(namesOf(c), ", "), "no name"), strings.Join(uses, ", "))
}

// lifetime is validFor, unless that is zero.
func (o *order) lifetime(validFor time.Duration) time.Duration {
	const year = 365 * 24 * time.Hour
	if o.old == nil {
		return cmp.Or(validFor, year)
	}
	return cmp.Or(validFor, max(year, o.old[0].NotAfter.Sub(o.old[0].NotBefore).Truncate(24*time.Hour)))
}

// request returns the certificate request in PEM. It also has the uses, for signers that copy extensions.
func (o *order) request(key *hostKey) ([]byte, error) {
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
